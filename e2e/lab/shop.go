package lab

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"
)

// shopPackages are those of examples/shop, its database and its balancer.
const shopPackages = "openssh-server,curl,gunicorn,python3-django,python3-psycopg2,postgresql,haproxy,pgbouncer"

// linkPostgreSQL does the work of PostgreSQL's generator, because a minimal host runs no generators.
const linkPostgreSQL = `
systemctl add-wants --quiet postgresql.service "postgresql@$(ls /etc/postgresql)-main.service"`

// ShopRoot returns the files of a minimal Debian with Django, gunicorn, PostgreSQL, pgbouncer and HAProxy. None
// starts at boot.
func (b *Builder) ShopRoot(ctx context.Context) (string, error) {
	return b.keptRoot("debian-shop-2", func(root string) error {
		if err := bootstrap(ctx, root, "--variant=minbase", "--include="+loginPackages+","+shopPackages); err != nil {
			return err
		}
		return runInRoot(ctx, root, finishRoot+trimBoot+linkPostgreSQL)
	})
}

// ShopDir is where every host of a Shop sees a copy of examples/shop.
const ShopDir = SharedDir + "/shop"

// Shop is the application of examples/shop on three hosts.
type Shop struct {
	*Network       // n1 to n3, which run the application
	Backend  *Host // n4, which runs PostgreSQL and HAProxy
}

// NewShop copies the example to ShopDir of a network of four hosts, which were booted from ShopRoot.
func NewShop(b *Builder, n *Network) (*Shop, error) {
	s := &Shop{Network: n.Part("n1", "n2", "n3"), Backend: n.Hosts[3]}
	return s, os.CopyFS(n.shared("shop"), os.DirFS(b.root+"/examples/shop"))
}

const shopBackend = `cd ` + ShopDir + `; . ./shop.env
pg_conftool set listen_addresses '*'
echo 'host shop shop samenet scram-sha-256' | tee -a /etc/postgresql/*/main/pg_hba.conf
cp haproxy.cfg /etc/haproxy
systemctl restart postgresql haproxy
runuser -u postgres -- psql -c "CREATE USER shop PASSWORD '$PGPASSWORD'" -c 'CREATE DATABASE shop OWNER shop'`

const shopHost = `cd ` + ShopDir + `
useradd --system shop
install -m 600 shop.env /etc
install -m 644 shop.service /etc/systemd/system
systemctl daemon-reload`

// Start starts the database, the balancer, and release 1.0.0 from /opt/shop. It does not need Theseus.
func (s *Shop) Start(ctx context.Context) error {
	if _, err := s.Backend.Run(ctx, shopBackend); err != nil {
		return err
	}
	if err := s.Each(ctx, shopHost); err != nil {
		return err
	}
	const schema = "cd " + ShopDir + "; ./checkout 1.0.0; set -a; . ./shop.env; python3 -B dist/manage migrate"
	if _, err := s.Hosts[0].Run(ctx, schema); err != nil {
		return err
	}
	if err := s.Each(ctx, "cp -R "+ShopDir+"/dist /opt/shop; systemctl enable --now shop"); err != nil {
		return err
	}
	return s.awaitEach(ctx, "curl -fsS http://127.0.0.1:8000/health && curl -fsS http://n4/health")
}

// Package builds a release with a version on n1, whose member has made the key, and returns the file's path on this
// machine. The script change runs in ShopDir, after the checkout.
func (s *Shop) Package(ctx context.Context, release, version, change string) (string, error) {
	const script = `cd %s; ./checkout %s; echo %[3]s > dist/VERSION
%[4]s
theseus package build shop.yaml --version %[3]s --key ~/packages.key -o shop-%[3]s.zip`
	_, err := s.Hosts[0].Run(ctx, fmt.Sprintf(script, ShopDir, release, version, change))
	return s.shared("shop/shop-" + version + ".zip"), err
}

// Adopt lets the hosts' members adopt release 1.0.0.
func (s *Shop) Adopt(ctx context.Context) error {
	if _, err := s.Package(ctx, "1.0.0", "1.0.0", ""); err != nil {
		return err
	}
	return s.Each(ctx, "theseus service adopt "+ShopDir+"/shop-1.0.0.zip --yes")
}

// SQL runs a statement as the application's user, and returns its rows.
func (s *Shop) SQL(ctx context.Context, statement string) (string, error) {
	return s.Backend.Run(ctx, "set -a; . "+ShopDir+"/shop.env; psql -XAt -v ON_ERROR_STOP=1 <<'END'\n"+statement+"\nEND")
}

// AddOrders inserts orders as release 1.0.0 would.
func (s *Shop) AddOrders(ctx context.Context, count int) error {
	const insert = "INSERT INTO shop_order (item, price) SELECT 'tea', 2.50 FROM generate_series(1, %d)"
	_, err := s.SQL(ctx, fmt.Sprintf(insert, count))
	return err
}

// Order places an order at an address, on a new connection and without a retry.
func (s *Shop) Order(address, item string) error {
	transport := &http.Transport{DialContext: s.Dial, DisableKeepAlives: true}
	client := http.Client{Timeout: 5 * time.Minute, Transport: transport}
	answer, err := client.PostForm("http://"+address+"/orders", url.Values{"item": {item}, "price": {"2.50"}})
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	if answer.StatusCode != http.StatusCreated {
		return errors.New(answer.Status + ": " + strings.TrimSpace(string(body)))
	}
	return err
}
