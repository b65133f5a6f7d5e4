# A manifest for your own service. Replace myservice throughout, and adapt the commands.
#
#   theseus package build generic.yaml --key KEY -o myservice.zip
#
# Commands are lines for sh -c, and must be safe to repeat. They get the keys of
# /etc/theseus/services/myservice.env on each host, here:
#   URL=http://127.0.0.1:8080     this host's instance
name: myservice
version: 1.0.0
# from: ">= 1.0, < 2"     # the versions that this one may follow; default: the same x.y line
# rollback: always        # or until-last, until-leader, never; default: always within one x.y line, else until-last
# timeout: 5m             # of each step
# user: myservice         # runs the commands; default: the unit's user

unit: myservice.service
# For another supervisor, in place of unit:
# start: sv start myservice
# stop: sv stop myservice

# Host path: a file, a directory, ARCHIVE.deb or ARCHIVE.tar.gz:PATH, relative to this file.
# Leave configuration and data out.
files:
  /usr/local/bin/myservice: dist/myservice

# Prints the version of the running process, not of the file.
running-version: curl -fsS --max-time 5 "${URL:-http://127.0.0.1:8080}/version"
# Exits 0 when this host's instance does its job.
healthy: curl -fsS --max-time 5 "${URL:-http://127.0.0.1:8080}/health"

# leader: myservice is-leader               # exits 0 on the leader, which goes last
# cluster: myservice cluster-id             # prints the same on all members of one cluster; default: all are one
# hand-over: myservice step-down            # makes another instance lead
# safe-to-stop: myservice has-spare         # default: all other instances are healthy
# check: exec "$THESEUS_NEW/usr/local/bin/myservice" --check-config     # before anything stops
# backup: myservice dump "$THESEUS_BACKUP/dump"                         # once, before the first host
# drain: myservice drain                    # before the stop
# undrain: myservice undrain                # after the probation
# before-rollback: myservice downgrade      # between the stop and the old version's start
# after-start: myservice load-plugins       # after each start, before the first probe
# prepare: myservice rebalance off          # once, before the first host
# unprepare: myservice rebalance on         # once, after the last host, also after a failure
# finalize: myservice enable-features       # once, at completion; no rollback after it
# rank: myservice shard-count               # prints an integer; hosts go in ascending order
