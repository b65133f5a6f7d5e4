# The examples of the help, as one script. It is run on a cluster of three members, n1 to n3, that
# run 1.0.0 and trust packages.key, in a directory with that key and with version 1.1.0 in bin.
mkdir -p man1 catalog
echo correct-horse > password

#: theseus package keygen
theseus package keygen --key release.key

#: theseus package build
theseus package build --version 1.1.0 --bin linux/amd64=bin --key packages.key -o theseus-1.1.0.zip

#: theseus service init
theseus service init etcd

#: theseus package inspect
theseus package inspect theseus-1.1.0.zip

#: theseus package verify
theseus package verify theseus-1.1.0.zip --trusted-key packages.key.pub

#: theseus package sign
theseus package sign theseus-1.1.0.zip --key release.key --add

cp theseus-1.1.0.zip catalog
sha256sum theseus-1.1.0.zip > SHA256SUMS

#: theseus package release sign
theseus package release sign SHA256SUMS --key release.key

#: theseus package release verify
theseus package release verify SHA256SUMS --trusted-key release.key.pub

#: theseus catalog build
theseus catalog build catalog --key packages.key

export THESEUS_CATALOG=$PWD/catalog THESEUS_TRUSTED_KEY=packages.key.pub

#: theseus catalog item list
theseus catalog item list --catalog catalog --trusted-key packages.key.pub

#: theseus catalog item show
theseus catalog item show theseus-1.1.0

#: theseus catalog item download
theseus catalog item download theseus-1.1.0 to downloaded.zip

unset THESEUS_CATALOG THESEUS_TRUSTED_KEY

# A cluster of its own, on the addresses that it finds free: a test of the demo starts it.

#: theseus demo
# theseus demo

# It needs systemd, so the test of the install page runs it.

#: theseus setup
# theseus setup --advertise node1.example.com --trusted-key release.key.pub

#: theseus completion bash
theseus completion bash > theseus.bash

#: theseus completion zsh
theseus completion zsh > _theseus

#: theseus completion fish
theseus completion fish > theseus.fish

#: theseus completion powershell
theseus completion powershell > theseus.ps1

#: theseus man
theseus man man1

#: theseus status
theseus status
theseus status --follow

#: theseus version
theseus version

#: theseus info get
theseus info get
theseus info get --via n2

#: theseus features
theseus features

#: theseus system ha state
theseus system ha state

#: theseus system ha peers
theseus system ha peers -o wide

#: theseus system ha leader
theseus system ha leader -o table

#: theseus system ha active
theseus system ha active -o table

#: theseus system ha id
theseus system ha id --via n2

#: theseus system ha dump
theseus system ha dump

#: theseus system ha fail-over-safe
theseus system ha fail-over-safe 2s

#: theseus system ha safe-to-stop
theseus system ha safe-to-stop n2

#: theseus system ha role
theseus system ha role n3 observer
theseus system ha role n3 voter

#: theseus system ha transfer
theseus system ha transfer n2

#: theseus system ha join-token
theseus system ha join-token --ttl 30m --uses 1 > token

#: theseus system ha join-tokens
theseus system ha join-tokens

#: theseus system ha join-tokens revoke
theseus system ha join-tokens revoke "$(theseus system ha join-tokens -o name | tail -n 1)"

#: theseus profiles create
theseus profiles create web
theseus profiles create '{"Name": "db", "Params": {"port": 5432}}'

#: theseus profiles set
theseus profiles set web param port to 8080

#: theseus profiles get
theseus profiles get web param port

#: theseus profiles params
theseus profiles params web
theseus profiles params web '{"port": 8081}'

#: theseus profiles show
theseus profiles show web

#: theseus profiles list
theseus profiles list

#: theseus profiles destroy
theseus profiles destroy db

#: theseus events watch
theseus events watch 'profiles.*.*' > changes &

until grep -q web changes; do theseus profiles set web param looked to "$RANDOM"; done
kill "$!"

#: theseus users create
theseus users create eve --role operator < password

#: theseus login
theseus login "$THESEUS_ENDPOINT" --context prod --user eve < password

#: theseus context list
theseus context list

#: theseus context use
theseus context use prod

#: theseus logout
theseus logout --context prod

#: theseus context delete
theseus context delete prod

#: theseus users list
theseus users list

#: theseus users show
theseus users show eve

#: theseus users set-role
theseus users set-role eve viewer

#: theseus users password
theseus users password eve < password

#: theseus users token
theseus users token admin --ttl 1h --role viewer > viewer.token

env -u THESEUS_TOKEN THESEUS_KEY=eve:correct-horse theseus users token eve > eve.token

#: theseus users tokens
theseus users tokens eve

#: theseus users revoke
theseus users revoke eve "$(theseus users tokens eve -o name | tail -n 1)"

#: theseus users destroy
theseus users destroy eve

#: theseus system restart
theseus system restart

#: theseus jobs run
theseus jobs run verify --follow

#: theseus jobs list
theseus jobs list

#: theseus jobs show
theseus jobs show "$(theseus jobs list -o name | tail -n 1)"

#: theseus jobs log
theseus jobs log "$(theseus jobs list -o name | tail -n 1)"

# Only a running job can be canceled, and only a migration paused, so a migration test runs these.

#: theseus jobs cancel
# theseus jobs cancel ID

#: theseus jobs pause
# theseus jobs pause ID

#: theseus jobs resume
# theseus jobs resume ID

#: theseus jobs pace
# theseus jobs pace ID --rate 500

#: theseus backup create
theseus backup create --reason "before the move"

#: theseus backup list
theseus backup list

#: theseus backup get
theseus backup get "$(theseus backup list -o name | head -n 1)" cluster.backup

#: theseus backup verify
theseus backup verify cluster.backup

# A cluster in use refuses a restore, so a backup test runs it in a new cluster.

#: theseus backup restore
# theseus backup restore cluster.backup
# theseus backup restore cluster.backup --profile web --dry-run

#: theseus backup dismiss
theseus backup dismiss

#: theseus backup remove
theseus backup remove "$(theseus backup list -o name | tail -n 1)"

#: theseus backup schedule set
theseus backup schedule set --every 6h --keep 28
theseus backup schedule set --at "Mon-Fri 02:30 Europe/Berlin"

#: theseus backup schedule show
theseus backup schedule show

#: theseus backup schedule remove
theseus backup schedule remove

#: theseus notify troubles
theseus notify troubles

echo https://127.0.0.1:1/theseus > ops.url

#: theseus notify set
theseus notify set ops --url-file ops.url --events upgrade.failed,upgrade.waiting --secret-out ops.key

#: theseus notify list
theseus notify list

# Nothing listens at that URL, so the command reports a failure.
if theseus notify test ops; then exit 1; fi

#: theseus notify test
# theseus notify test ops

#: theseus export
theseus export > estate.yaml

#: theseus apply
theseus apply -f estate.yaml --prune --dry-run
theseus apply -f estate.yaml

#: theseus notify delete
theseus notify delete ops

#: theseus blackout set
theseus blackout set release --until 3d --reason "the launch"
# theseus blackout set holidays --from 2027-12-20 --until 2028-01-03 --on env=production

#: theseus blackout list
theseus blackout list

#: theseus blackout remove
theseus blackout remove release

echo http://127.0.0.1:1 > prometheus.url

#: theseus alerts set
theseus alerts set shop --url-file prometheus.url --query 'ALERTS{alertstate="firing"}'

#: theseus alerts list
theseus alerts list

# Nothing listens at that URL, so the command reports a failure.
if theseus alerts test shop; then exit 1; fi

#: theseus alerts test
# theseus alerts test shop

#: theseus alerts remove
theseus alerts remove shop

#: theseus logs
theseus logs --since 1h --level warn
theseus logs --member n2 --limit 20

#: theseus support-bundle
theseus support-bundle support.tar.gz

#: theseus audit
theseus audit --limit 20

#: theseus audit export
theseus audit export > trail

#: theseus audit verify
theseus audit verify trail

#: theseus system upgrade stage
theseus system upgrade stage theseus-1.1.0.zip

#: theseus system upgrade package
theseus system upgrade package

#: theseus system upgrade check
theseus system upgrade check

#: theseus system upgrade plan
theseus system upgrade plan
theseus system upgrade plan --to 1.2.0 --known 1.1.0

theseus system upgrade start --at "$(date -d tomorrow +%F) 22:00"

#: theseus system upgrade cancel
theseus system upgrade cancel

#: theseus system upgrade start
theseus system upgrade start --hold-after 1

#: theseus system upgrade pause
theseus system upgrade pause

#: theseus system upgrade resume
theseus system upgrade resume

#: theseus system upgrade status
theseus system upgrade status
theseus system upgrade status --follow

#: theseus system upgrade why
theseus system upgrade why

#: theseus system upgrade rollback
theseus system upgrade rollback

#: theseus system upgrade unstage
theseus system upgrade unstage

#: theseus system upgrade
theseus system upgrade theseus-1.1.0.zip --soak 2h
theseus system upgrade --to 1.1.0 --catalog catalog --trusted-key packages.key.pub --yes

#: theseus system upgrade progress
theseus system upgrade progress

#: theseus system upgrade verify
theseus system upgrade verify

#: theseus system upgrade complete
theseus system upgrade complete

#: theseus system upgrade history
theseus system upgrade history

#: theseus system upgrade receipt
theseus system upgrade receipt

#: theseus package keys make
theseus package keys make keys.json --trust release=release.key.pub

#: theseus package keys sign
theseus package keys sign keys.json --key packages.key

#: theseus system keys install
theseus system keys install keys.json

#: theseus system keys get
theseus system keys get > current.json

#: theseus system keys show
theseus system keys show

#: theseus run list
theseus run list

#: theseus run show
theseus run show
# theseus run show 01a2b3c --follow

#: theseus run why
theseus run why

#: theseus run pause
# theseus run pause 01a2b3c

#: theseus run resume
# theseus run resume
# theseus run resume 01a2b3c --exclude n2

#: theseus run approve
# theseus run approve --dry-run
# theseus run approve 01a2b3c --now

#: theseus run undo
# theseus run undo --dry-run
# theseus run undo 01a2b3c --yes

#: theseus run stop
# theseus run stop 01a2b3c

#: theseus run receipt
# theseus run receipt 01a2b3c -o json > receipt.json

#: theseus host label
theseus host label n1 n2 env=staging role=db
theseus host label n2 role-

#: theseus host list
theseus host list
theseus host list --on env=staging

#: theseus host history
theseus host history n1 --since "last month" --until "last month"

#: theseus host report
theseus host report --since 90d --on env=staging -o html > report.html
theseus host report --cve CVE-2024-6387

#: theseus host updates
theseus host updates

#: theseus host withhold
theseus host withhold bash --reason 'breaks the backup script'
theseus host withhold

#: theseus host allow
theseus host allow bash

#: theseus host retention
theseus host retention --days 800

#: theseus host patch
# theseus host patch --dry-run
# theseus host patch --security --hold-after 1 --yes
# theseus host patch --only libssl3,curl
# theseus host patch --on env=staging --parallel 25%
# theseus host patch --first env=staging --bake 72h
# theseus host patch patches.zip

#: theseus host undo
# theseus host undo --dry-run
# theseus host undo --on n1,n2 --yes

#: theseus host reboot
# theseus host reboot --if-needed
# theseus host reboot n2 --yes

#: theseus host schedule
theseus host schedule "Sun 02:00-05:00 Europe/Berlin" --security
theseus host schedule "Sun 02:00-05:00" --restart-others --probation 5m --ignore quorum
theseus host schedule "2nd Tue 02:00-05:00" --name monthly --first env=staging --bake 72h --parallel 10
theseus host schedule off --name monthly
theseus host schedule off

#: theseus host maintenance enter
theseus host maintenance enter n2 --reason "new disk"

#: theseus host give-up
theseus host give-up n2

#: theseus host maintenance exit
theseus host maintenance exit n2

#: theseus system ha remove
theseus system ha remove n3

#: theseus system ha rotate-ca
theseus system ha rotate-ca

#: theseus system ha ca
theseus system ha ca --pem > ca.pem

export THESEUS_CA_CERT=$PWD/ca.pem

#: theseus system ha retire-ca
theseus system ha retire-ca

mkdir -p host/usr/bin && printf '#!/bin/sh\necho 1.0.0\n' > app && install app host/usr/bin/app
printf '%s\n' 'name: app' 'version: 1.0.0' 'files: {/usr/bin/app: app}' 'start: "true"' 'stop: "true"' 'healthy: "true"' 'running-version: $THESEUS_ROOT/usr/bin/app' > app.yaml
theseus package build app.yaml --key packages.key -o app.zip

#: theseus service adopt
# sudo theseus service adopt etcd.zip --trusted-key release.key.pub
theseus service adopt app.zip --root host --yes

#: theseus service list
theseus service list

#: theseus service show
# theseus service show etcd

#: theseus service detect
# sudo theseus service detect

#: theseus service restart
# theseus service restart etcd --probation 30s

#: theseus service release
# sudo theseus service release etcd
theseus service release app --root host

#: theseus service register
# sudo theseus service register --yes
# sudo theseus service register etcd patroni.yaml

#: theseus service test
# sudo theseus service test etcd
# sudo theseus service test myservice.yaml

#: theseus host check
# sudo theseus host check
# sudo theseus host check -o json

#: theseus host enable
# sudo theseus host enable --trusted-key packages.key.pub
theseus host enable --root host

#: theseus host disable
# sudo theseus host disable
theseus host disable --root host
