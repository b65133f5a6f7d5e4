# nginx from Debian 12, behind a load balancer.
#
#   apt-get download nginx     # beside this file; then set version below
#   theseus package build nginx.yaml --key KEY -o nginx.zip
#
# Point the balancer's health check at a location like this one, or rewrite drain and undrain
# to call the balancer. Otherwise requests fail while nginx restarts.
#   location = /ready { if (-f /var/lib/nginx/drained) { return 503; } return 200; }
#
# /etc/theseus/services/nginx.env on each host may set:
#   URL=http://127.0.0.1/     a page of this host that also answers during a drain
#   BALANCER_SECONDS=5        how long the balancer takes to notice a change
#   DRAIN_FILE=/var/lib/nginx/drained  NGINX_CONF=/etc/nginx/nginx.conf  PID_FILE=/run/nginx.pid
name: nginx
version: 1.22.1
from: 1.x
rollback: always
unit: nginx.service
files:
  /usr/sbin/nginx: nginx_$VERSION-*.deb

# Asks the program of the running master process, because server_tokens may hide the version.
running-version: |
  pid=$(cat "${PID_FILE:-/run/nginx.pid}") && version=$("/proc/$pid/exe" -v 2>&1) &&
    echo "${version#*/}" | cut -d ' ' -f 1
healthy: curl -fsS --noproxy '*' --max-time 5 -o /dev/null "${URL:-http://127.0.0.1/}"
check: exec "$THESEUS_NEW/usr/sbin/nginx" -t -q -c "${NGINX_CONF:-/etc/nginx/nginx.conf}"
drain: touch "${DRAIN_FILE:-/var/lib/nginx/drained}" && sleep "${BALANCER_SECONDS:-5}"
undrain: rm -f "${DRAIN_FILE:-/var/lib/nginx/drained}" && sleep "${BALANCER_SECONDS:-5}"
