# Minor versions of PostgreSQL 15 from Debian 12. The standbys go first. The primary then restarts
# in place, which drops its connections. Theseus does not upgrade to another major version.
#
#   apt-get download postgresql-15 postgresql-client-15     # beside this file; then set version below
#   theseus package build postgresql.yaml --key KEY -o postgresql.zip
#
# /etc/theseus/services/postgresql.env on each host may set:
#   PGHOST=/var/run/postgresql  PGPORT=5432  PGUSER=postgres     or any other variable of psql
#   CONFIG_DIR=/etc/postgresql/15/main
#   PRIMARY_LOGIN="user=monitor dbname=postgres"     with synchronous replication, a login at the primary
#                         that has pg_read_all_stats; by default the user of primary_conninfo
#   ALLOW_OUTAGE=yes      skips safe-to-stop: commits wait while a synchronous standby restarts
#   FAILOVER_PAUSED=yes   Patroni, repmgrd or pg_auto_failover is connected, and will not act
name: postgresql
version: 15.20
from: 15.x
rollback: always
unit: postgresql@15-main.service
user: postgres
files:
  # Add the .deb of each extension that the hosts have to both lists.
  /usr/lib/postgresql/15:
    - postgresql-15_$VERSION-*.deb
    - postgresql-client-15_$VERSION-*.deb
  /usr/share/postgresql/15:
    - postgresql-15_$VERSION-*.deb
    - postgresql-client-15_$VERSION-*.deb

running-version: psql -XAtw -d postgres -c "select split_part(current_setting('server_version'), ' ', 1)"
# A standby must be streaming, or have received WAL in the last minute: it stays healthy
# while its primary restarts.
healthy: |
  state=$(psql -XAtw -d postgres -c "select not pg_is_in_recovery()
    or exists (select from pg_stat_wal_receiver where status = 'streaming')
    or exists (select from pg_ls_waldir() where modification > greatest(pg_postmaster_start_time(), now() - interval '1 minute'))") || exit
  [ "$state" = t ] || { echo "the standby receives no WAL"; exit 1; }
leader: test "$(psql -XAtw -d postgres -c 'select pg_is_in_recovery()')" = f
# A failover manager would take the primary's restart for a failure. A server that is down is left to healthy.
check: |
  "$THESEUS_NEW/usr/lib/postgresql/15/bin/postgres" -D "${CONFIG_DIR:-/etc/postgresql/15/main}" -C data_directory >/dev/null || exit
  [ "$FAILOVER_PAUSED" != yes ] && pg_isready -q || exit 0
  manager=$(psql -XAtw -d postgres -c "select substring(lower(name) from '^patroni|^repmgr|pgautofailover') from (
    select application_name from pg_stat_activity where backend_type = 'client backend'
    union select setting from pg_settings where name = 'shared_preload_libraries' and setting ~ 'pgautofailover'
    ) as seen (name) order by 1 limit 1") || exit
  [ -z "$manager" ] || { echo "$manager manages this server, and may fail over when it restarts: pause it, and set FAILOVER_PAUSED=yes in $THESEUS_SERVICE.env"; exit 1; }
# A checkpoint now shortens the stop. A server that is down needs none.
drain: if pg_isready -q; then psql -XAtw -d postgres -c checkpoint; fi
# Minor versions share one data format. For a backup all the same, enable this and raise timeout:
# backup: pg_basebackup -w -D "$THESEUS_BACKUP/base" --checkpoint fast

# Only the primary knows whether its commits need this standby. The standby asks with its own
# primary_conninfo, whose password stays inside psql: first as for replication, which needs no
# further rights, and then, if replication is synchronous, in SQL.
safe-to-stop: |
  [ "$ALLOW_OUTAGE" != yes ] || exit 0
  accept="or accept waiting commits with ALLOW_OUTAGE=yes in $THESEUS_SERVICE.env"
  why=$(psql -XAtqw -d postgres -v ON_ERROR_STOP=1 -v login= <<'SQL'
  \getenv login PRIMARY_LOGIN
  select pg_is_in_recovery() as standby, current_setting('primary_conninfo') = '' as from_archive,
    coalesce(nullif(current_setting('cluster_name'), ''), 'walreceiver') as name \gset
  \if :standby
    \if :from_archive \\ \q \\ \endif
    select conninfo || case when uri and conninfo ~ '\?' then '&' when uri then '?' else ' ' end as upstream,
      case when uri then '&' else ' ' end as separator,
      coalesce((select format('host=%s port=%s ', sender_host, sender_port) from pg_stat_wal_receiver where sender_host <> ''), '') as sender
      from current_setting('primary_conninfo') as conninfo, regexp_like(conninfo, '^postgres(ql)?://') as uri \gset
    select :'upstream' || replace(:'sender' || 'dbname=replication replication=true', ' ', :'separator') as for_replication,
      :'upstream' || replace(trim(:'sender' || 'dbname=postgres ' || :'login'), ' ', :'separator') as for_sql \gset
    \setenv PGAPPNAME :name
    \setenv PGCONNECT_TIMEOUT 3
    \connect -reuse-previous=off :for_replication
    SHOW in_hot_standby \gset
    \if :in_hot_standby \\ \q \\ \endif
    SHOW synchronous_standby_names \gset
    \set empty `test -z :'synchronous_standby_names' && echo yes || echo no`
    \if :empty \\ \q \\ \endif
    \connect -reuse-previous=off :for_sql
  \endif
  -- Another standby counts if it confirms the commits so far within a second.
  select pg_current_wal_flush_lsn() as written, pg_sleep((current_setting('synchronous_standby_names') <> '')::int) \gset
  select case
    when not pg_has_role('pg_read_all_stats', 'usage') then format('%s may not read pg_stat_replication: grant it pg_read_all_stats, set PRIMARY_LOGIN,', user)
    when spare < needed then format('commits need %s synchronous standby(s), and %s would be left: start or add one, empty synchronous_standby_names meanwhile,', needed, spare) end
  from current_setting('synchronous_standby_names') as names,
    coalesce(substring(names from '(?i)^\s*(?:first|any)?\s*(\d+)\s*\(')::int, 1) as needed,
    lateral (select count(*) filter (where confirms) - (count(*) filter (where confirms and own) > 0)::int as spare from (
      select :'standby' and application_name = current_setting('application_name') as own, :'written' <=
        case current_setting('synchronous_commit') when 'remote_apply' then replay_lsn else flush_lsn end as confirms
      from pg_stat_replication where state = 'streaming' and sync_priority > 0) as standbys) as counted
  where names <> '';
  SQL
  ) || { echo "cannot ask the primary whether its commits need this standby: start it, allow the login in pg_hba.conf, set PRIMARY_LOGIN, $accept" >&2; exit 1; }
  [ -z "$why" ] || { echo "$why $accept"; exit 1; }
