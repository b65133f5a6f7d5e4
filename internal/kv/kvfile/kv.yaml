# /etc/theseus/services/kv.env holds each host's KV_ADDRESS and KV_PEERS: see README.md.
name: kv
version: 1.0.0
from: "1.x"
rollback: always # every 1.x reads the data of every other
timeout: 1m
files:
  /opt/kv: dist # the program, kv, and the file release

start: exec "$THESEUS_ROOT/opt/kv/kv" start
stop: exec "$THESEUS_ROOT/opt/kv/kv" stop
running-version: exec "$THESEUS_ROOT/opt/kv/kv" running-version
healthy: exec "$THESEUS_ROOT/opt/kv/kv" healthy
leader: exec "$THESEUS_ROOT/opt/kv/kv" leader
hand-over: exec "$THESEUS_ROOT/opt/kv/kv" hand-over
safe-to-stop: exec "$THESEUS_ROOT/opt/kv/kv" safe-to-stop
drain: exec "$THESEUS_ROOT/opt/kv/kv" drain
undrain: exec "$THESEUS_ROOT/opt/kv/kv" undrain
check: exec "$THESEUS_NEW/opt/kv/kv" check
backup: exec "$THESEUS_ROOT/opt/kv/kv" backup "$THESEUS_BACKUP/kv.json"
