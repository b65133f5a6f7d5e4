//go:build thorough

package e2e

import (
	"errors"
	"io"
	"net/http"
	"testing"
	"time"
)

// The nginx location block is the one that the recipe's comment suggests.
const nginxSiteSetup = `
rm /etc/nginx/sites-enabled/default
cat > /etc/nginx/conf.d/site.conf <<END
server {
	listen $IP:8080;
	location / { return 200 $NAME; }
	location = /ready { if (-f /var/lib/nginx/drained) { return 503; } return 200; }
}
END
echo URL=http://$IP:8080/ > /etc/theseus/services/nginx.env
units nginx.service; watch nginx false; systemctl start nginx; rm *.events`

// The load balancer does not retry, so a request fails if it is sent to an instance that is down.
const haproxySetup = `
cat > /etc/haproxy/haproxy.cfg <<END
global
	maxconn 100
listen web
	mode http
	bind $NET.10:8080
	retries 0
	option http-server-close
	timeout connect 1m
	timeout client 1m
	timeout server 1m
	timeout check 1m
	option httpchk GET /ready
	default-server check inter 500ms fall 2 rise 2
	server n1 $NET.1:8080
	server n2 $NET.2:8080
	server n3 $NET.3:8080
END
touch /dev/log # the unit binds it
units haproxy.service; systemctl start haproxy`

func TestService_Nginx(t *testing.T) {
	t.Parallel()
	debs := fromDebian(t, "nginx", "nginx-common")
	f := bootFleet(t, "127.28.6", debs.oldest)
	baseline := f.each("echo >> /usr/sbin/nginx; sha256sum < /usr/sbin/nginx")[0] // Debian may offer only one build
	f.each(nginxSiteSetup)
	f.hosts[0].run("without_start 'apt-get install -y --no-install-recommends haproxy'" + haproxySetup)

	client := http.Client{Timeout: time.Minute, Transport: &http.Transport{DisableKeepAlives: true}}
	served := map[string]bool{}
	requests := startTraffic(t, func(int) error {
		answer, err := client.Post("http://"+f.subnet+".10:8080/", "text/plain", nil)
		if err != nil {
			return err
		}
		defer answer.Body.Close()
		if answer.StatusCode != http.StatusOK {
			return errors.New(answer.Status)
		}
		name, err := io.ReadAll(answer.Body)
		served[string(name)] = true
		return err
	})
	f.adopt("nginx", setVersion(debs.to), debs.newest, "nginx")

	f.timed("theseus system upgrade service.zip --probation 1s --soak 1h")
	f.want(runningSum("nginx"), f.packagedSum("nginx", "/usr/sbin/nginx"))
	f.wantTurns("nginx", "000")

	f.timed("theseus system upgrade rollback")
	f.want(runningSum("nginx"), baseline)
	f.wantTurns("nginx", "000")
	f.each("curl -fsS http://$IP:8080/ready")

	if endTraffic(t, requests); requests.Failed > 0 || len(served) != 3 {
		t.Errorf("%d requests failed, and these hosts answered: %v", requests.Failed, served)
	}
}
