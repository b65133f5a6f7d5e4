openapi: 3.1.0
info:
  title: Theseus
  version: "3"
  description: |
    Any member answers any request. Reads come from the member's own store; X-Theseus-Index gives its log index, and
    consistent=true makes a read linearizable. Writes are forwarded to the leader, held for up to ten seconds while
    leadership moves, and answered when the answering member has applied them. HEAD is GET without the body. While an
    upgrade migrates data and blocks other writers, writes to profiles are answered 503 with Retry-After, and reads are served.
    Lists, users, profiles and jobs have an ETag, and If-None-Match is answered 304. Answers of more than 1400 bytes are sent with gzip if
    Accept-Encoding has it.

    A request with anything that its route does not support is refused with 400 and changes nothing: undocumented query parameters, an
    unexpected body (except {}), conditions on a write (such as If-Match), Content-Encoding, and headers that override the
    method. force, decode, aggregate and compose, which Digital Rebar's clients send, are accepted below /api/v3 and change nothing.
    Every GET and HEAD accepts and ignores the parameter _, which polling clients add to get past caches.
servers:
  - url: https://127.0.0.1:8092
security:
  - password: []
  - token: []
components:
  securitySchemes:
    password: {type: http, scheme: basic}
    token: {type: http, scheme: bearer}
    query: {type: apiKey, in: query, name: Token, description: "a token, or USER:PASSWORD, for browsers"}
  parameters:
    consistent:
      name: consistent
      in: query
      description: true for a linearizable read, which reflects every earlier response of the cluster
      schema: {type: boolean, default: false}
    upgrade:
      name: X-Theseus-Upgrade
      in: header
      description: >-
        the run that the request is for: the name of its package, NAME@VERSION, or the param `id` or `archive` of its status; a write
        gets 409 if only others are on record
      schema: {type: string, pattern: "^(sha256:[0-9a-f]{64}|[0-9A-Za-z-]{1,64}|[a-z0-9][a-z0-9._-]{0,62}(@[!-~]{1,128})?)$"}
    confirm:
      name: X-Theseus-Confirm
      in: header
      description: the state that a person has seen, from the field `confirm` of a read; the write gets 409 in another state
      schema: {type: string}
    run: {name: id, in: path, required: true, description: the ID of the run, schema: {type: string}}
    limit:
      name: limit
      in: query
      description: maximum number of objects to return
      schema: {type: integer, minimum: 0}
    offset:
      name: offset
      in: query
      description: number of objects to skip
      schema: {type: integer, minimum: 0}
    sort:
      name: sort
      in: query
      description: the field to sort by
      schema: {type: string}
    reverse:
      name: reverse
      in: query
      description: true to reverse the order
      schema: {type: boolean, default: false}
    slim:
      name: slim
      in: query
      description: "fields to leave empty: Params, Meta or both, separated by a comma; the objects then have Partial set to true"
      schema: {type: string}
    params:
      name: params
      in: query
      description: comma-separated names of the params to return; all others are omitted
      schema: {type: string}
    fields:
      name: fields
      in: query
      style: form
      explode: true
      description: >-
        Filters, all of which must match: FIELD=VALUE, or FIELD=OP(VALUE) with Eq, Ne, Lt, Lte, Gt, Gte, Re, In(a,b), Nin(a,b), Between(a,b)
        or Except(a,b). Any string, number or boolean field can be used. Profiles can also be filtered by a param, with an operator: NAME=Eq(VALUE).
      schema: {type: object, additionalProperties: {type: string}}
    name:
      name: name
      in: path
      required: true
      schema: {type: string}
    id:
      name: id
      in: path
      required: true
      schema: {type: string}
    key:
      name: key
      in: path
      required: true
      description: the rest of the path, including slashes
      schema: {type: string}
    dry-run:
      name: dry-run
      in: query
      description: true returns the plan and the findings, and starts nothing
      schema: {type: boolean, default: false}
  responses:
    hostPlan:
      description: The result of a dry run.
      content:
        application/json:
          schema: {$ref: "#/components/schemas/HostPlan"}
    maintenance:
      description: The maintenance.
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Maintenance"}
    patchSchedule:
      description: The schedule.
      content:
        application/json:
          schema: {$ref: "#/components/schemas/PatchScheduleStatus"}
    job:
      description: The job.
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Job"}
    check:
      description: The findings of the trial run on every member.
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Check"}
    verify:
      description: Each member's version, and any problems found.
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Verify"}
    error:
      description: The error and its remedy. 503 carries Retry-After.
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Error"}
    done:
      description: Done.
      content:
        application/json:
          schema: {type: object}
    guarded:
      description: Done.
      content:
        application/json:
          schema:
            type: object
            properties:
              warnings: {$ref: "#/components/schemas/LostGuards"}
    keys:
      description: The keys, and the signed list that they come from.
      content:
        application/json:
          schema: {$ref: "#/components/schemas/TrustedKeys"}
    profile:
      description: The profile.
      headers:
        ETag: {schema: {type: string}}
        X-Theseus-Index: {schema: {type: integer}}
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Profile"}
    params:
      description: All params.
      content:
        application/json:
          schema: {type: object}
    value:
      description: The bare value; null if it is not set.
      content:
        application/json:
          schema: {}
    word:
      description: The id of a member.
      content:
        application/json:
          schema: {type: string}
    blob:
      description: The uploaded package.
      content:
        application/json:
          schema: {$ref: "#/components/schemas/BlobInfo"}
    health:
      description: The state as one word; with verbose, every condition.
      content:
        application/json:
          schema:
            type: object
            properties:
              status: {type: string}
              checks: {type: array, items: {type: string}}
    user:
      description: The user.
      content:
        application/json:
          schema: {$ref: "#/components/schemas/User"}
  requestBodies:
    patch:
      required: true
      content:
        application/json:
          schema:
            oneOf:
              - {type: array, description: "a JSON patch (RFC 6902)", items: {type: object}}
              - {type: object, description: "a merge patch (RFC 7396)"}
    user:
      required: true
      content:
        application/json:
          schema: {$ref: "#/components/schemas/NewUser"}
    job:
      required: true
      content:
        application/json:
          schema:
            type: object
            required: [action]
            properties:
              action: {type: string}
    profile:
      required: true
      content:
        application/json:
          schema: {$ref: "#/components/schemas/NewProfile"}
    params:
      required: true
      content:
        application/json:
          schema: {type: object}
    value:
      required: true
      content:
        application/json:
          schema: {}
  schemas:
    Event:
      type: object
      properties:
        ID: {type: string, description: its position in the log}
        Time: {type: string}
        Type: {type: string, description: "profiles, members, jobs, users or transcript; any other type for a posted event; reset if older events are no longer stored"}
        Action: {type: string, description: "create, update or delete; any word for a posted event"}
        Key: {type: string, description: the name or the id of the object}
        Principal: {type: string, description: "the user; empty: a member did it automatically"}
        Object: {description: the object's current value; null if it was deleted}
    Index:
      type: object
      properties:
        Type: {type: string, enum: [string, boolean, integer]}
        Unique: {type: boolean}
        Unordered: {type: boolean}
        Regex: {type: boolean, description: the Re operator is supported}
    Action:
      type: object
      properties:
        Provider: {type: string}
        Model: {type: string}
        Command: {type: string, description: its name}
        RequiredParams: {type: array, items: {type: string}}
        OptionalParams: {type: array, items: {type: string}}
    TrustedKeys:
      type: object
      properties:
        number: {type: integer, description: "number of the list; 0: there is no list, and the keys come from --trusted-key"}
        threshold: {type: integer, description: number of keys that must sign a package}
        keys: {type: array, items: {$ref: "#/components/schemas/TrustedKey"}}
        revoked: {type: array, items: {$ref: "#/components/schemas/TrustedKey"}}
        issue: {type: string, description: why the member does not use the cluster's key lists; empty if it does}
        list: {type: string, description: the text that was signed}
        signatures: {type: string}
    Package:
      type: object
      properties:
        digest: {type: string, description: "sha256:<hex> of the archive"}
        size: {type: integer, description: in bytes}
        version: {type: string}
        platforms: {type: array, items: {type: string}, description: "such as linux/amd64"}
        signer: {type: string, description: "ids of the keys that signed it, separated by commas; empty: it is not signed"}
        trusted: {type: boolean, description: "the member accepts the signatures; false only with --allow-unsigned, or after a key was removed from the list"}
        keys: {type: array, items: {$ref: "#/components/schemas/TrustedKey"}, description: the trusted keys that signed it}
        notes: {type: string, description: "the builder's notes for operators, in plain text; may be empty"}
        migrations:
          type: array
          description: the migrations that this upgrade runs
          items:
            type: object
            properties:
              name: {type: string}
              phase: {$ref: "#/components/schemas/MigrationPhase"}
              undo: {type: boolean, description: the migration can be undone for a rollback}
    TrustedKey:
      type: object
      properties:
        name: {type: string}
        key: {type: string, description: a public key of minisign}
    Job:
      type: object
      properties:
        id: {type: string}
        number: {type: integer, description: sequence number of the job}
        action: {type: string}
        state: {type: string, enum: [waiting, running, done, failed, canceled], description: a failed job waits for an operator}
        by: {type: string}
        reason: {type: string}
        made: {type: string}
        started: {type: string}
        ended: {type: string}
        epoch: {type: integer, description: increases with each new runner}
        runner: {type: string, description: the id of the member that runs the job}
        boot: {type: string}
        failures: {type: integer, description: attempts that failed since it was last triggered}
        attempts: {type: integer, description: total number of failed attempts}
        error: {type: string}
        done: {type: integer}
        total: {type: integer}
        checkpoint: {type: string, description: where the next attempt continues}
        log: {type: array, items: {type: string}}
        log-kinds: {type: array, items: {type: string, enum: [note, runner, failure]}, description: "the kinds of the last lines of log, in a rolling restart"}
        ignore-quorum: {type: boolean, description: a rolling restart may restart a voter that the quorum needs}
        migration:
          type: object
          description: present only for a job that migrates data
          properties:
            upgrade: {type: string, description: the id of the upgrade}
            phase: {$ref: "#/components/schemas/MigrationPhase"}
            holds: {type: boolean, description: other writes are refused while it runs}
            rate: {type: integer, description: "maximum items per second; 0: no limit"}
            gentle: {type: boolean, description: the migration sleeps for as long as it works}
            paused: {type: string, description: who paused it; empty if it is not paused}
            paused-at: {type: string, description: when it was paused}
            stalled: {type: boolean, description: it was paused because it made no progress}
            began: {type: string, description: "start of the current attempt, to which from and told also refer"}
            from: {type: integer, description: items done when the attempt began}
            told: {type: string, description: time of the last progress report}
            service:
              type: object
              description: present only for a service's migration
              properties:
                package: {type: string}
                service: {type: string, description: the service whose files have the commands}
                version: {type: string}
                image: {type: string}
                clusters:
                  type: array
                  description: the clusters whose data is not migrated yet
                  items:
                    type: object
                    properties:
                      cluster: {type: string}
                      hosts: {type: array, items: {type: string}, description: ids of the members that may run it}
                failure:
                  type: object
                  description: the last attempt, until it is counted
                  properties:
                    reason: {type: string}
                    retry: {type: boolean, description: the command ended by itself}
                last: {type: boolean, description: the job ends with its running attempt}
    MigrationPhase: {type: string, enum: [expand, migrate, contract, task]}
    MigrationCount:
      type: object
      required: [done, total, percent, rate, eta]
      properties:
        done: {type: integer, description: items}
        total: {type: integer, description: "0: not known yet"}
        percent: {type: integer, minimum: 0, maximum: 100}
        rate: {type: number, description: "items per second in the current attempt; 0: unknown"}
        eta: {type: integer, description: "seconds; -1: not known"}
    MigrationReport:
      description: Progress of an upgrade's data migration.
      allOf:
        - $ref: "#/components/schemas/MigrationCount"
        - type: object
          required: [version, mode, state, what, migrations]
          properties:
            version: {type: string, description: the version that the data is migrated for; empty if there is no upgrade}
            mode: {type: string, description: 'complete or background; "": there is no upgrade'}
            state: {type: string, enum: [none, waiting, running, paused, failed, done, completed]}
            what: {type: string, description: "the state as a sentence, with the next step"}
            migrations:
              type: array
              items:
                allOf:
                  - $ref: "#/components/schemas/MigrationCount"
                  - type: object
                    properties:
                      name: {type: string}
                      phase: {$ref: "#/components/schemas/MigrationPhase"}
                      state: {type: string, enum: [waiting, running, paused, failed, done]}
                      job: {type: string, description: 'the id of its last job; "": there was none'}
                      attempts: {type: integer}
                      error: {type: string}
    Role: {type: string, enum: [viewer, operator, admin]}
    NewUser:
      type: object
      properties:
        Name: {type: string, description: required if the path does not include it}
        Roles: {type: [array, "null"], minItems: 1, maxItems: 1, items: {$ref: "#/components/schemas/Role"}}
        Password: {type: string, minLength: 8, description: when a user is created}
    User:
      type: object
      required: [Name, Roles]
      properties:
        Name: {type: string}
        Roles: {type: array, minItems: 1, maxItems: 1, items: {$ref: "#/components/schemas/Role"}}
        Available: {type: boolean}
        Validated: {type: boolean}
        ReadOnly: {type: boolean}
        Errors: {type: array, items: {type: string}}
    Changes:
      type: object
      additionalProperties: false
      required: [Changes]
      properties:
        Changes:
          type: array
          minItems: 1
          items:
            type: object
            additionalProperties: false
            required: [Profile, Key]
            properties:
              Profile: {type: string}
              Key: {type: string}
              Was: {description: "the param's expected current value; absent: the param must not exist"}
              Now: {description: "the param's new value; absent: the param is removed"}
    Backup:
      type: object
      properties:
        name: {type: string}
        member: {type: string, description: "the id of a member that has the file"}
        copies: {type: array, items: {type: string}, description: "the names of all members that have it"}
        alone: {type: string, description: "for a new backup, why no other member has a copy; omitted if one has"}
        made: {type: string}
        by: {type: string}
        version: {type: string, description: cluster version}
        index: {type: integer}
        size: {type: integer}
        sha256: {type: string, description: digest of the file without its last line}
        reason: {type: string}
    Confirm: {type: string, description: "in a list or a dry run, the value of X-Theseus-Confirm that binds a write to this state"}
    ConfirmSet:
      type: object
      description: values of X-Theseus-Confirm by KIND/NAME, such as unstage/ID
      additionalProperties: {type: string}
    BackupSchedule:
      type: object
      description: Exactly one of every and at is needed.
      properties:
        every: {type: string, description: "an interval from 1s to 366d, such as 6h or 1d"}
        at: {type: string, description: "[DAYS ]HH:MM[ ZONE], such as 02:30 or Mon-Fri 02:30 Europe/Berlin; the default zone is UTC"}
        keep: {type: integer, minimum: 1, maximum: 1000, description: "how many scheduled backups are kept; default 7"}
    Setup:
      type: object
      description: The content of the estate file. An export has no url, secret or ca, and a request without them keeps the stored ones.
      additionalProperties: false
      properties:
        labels:
          type: object
          description: by the host's name
          additionalProperties: {type: object, additionalProperties: {type: string}}
        schedules: {type: array, items: {$ref: "#/components/schemas/PatchSchedule"}}
        blackouts:
          type: array
          items:
            type: object
            required: [name, until]
            properties:
              name: {type: string}
              from: {type: string}
              until: {type: string}
              "on": {type: string}
              reason: {type: string}
        withheld:
          type: array
          description: only the versions that a person has withheld
          items:
            type: object
            required: [package, reason]
            properties:
              package: {type: string}
              version: {type: string}
              reason: {type: string}
        backups: {$ref: "#/components/schemas/BackupSchedule"}
        receivers:
          type: array
          items:
            type: object
            required: [name]
            properties:
              name: {type: string}
              url: {type: string}
              secret: {type: string}
              events: {type: array, items: {type: string}}
              signed: {type: boolean, description: an export sets it in place of secret}
        alerts:
          type: array
          items:
            type: object
            required: [name, query]
            properties:
              name: {type: string}
              query: {type: string}
              "on": {type: string}
              url: {type: string}
              ca: {type: string}
              has-ca: {type: boolean, description: an export sets it in place of ca; without either the stored CA is dropped}
              header: {type: string}
              has-header: {type: boolean, description: likewise for header}
    SetupChange:
      type: object
      required: [action, section, name]
      properties:
        action: {type: string, description: "add, change or remove"}
        section: {type: string, description: a property of Setup}
        name: {type: string, description: "a host for labels, NAME[=VERSION] for a version, empty for backups and the default schedule"}
        fields:
          type: array
          description: for display; they hold no secret
          items:
            type: object
            required: [key]
            properties:
              key: {type: string}
              from: {type: string}
              to: {type: string}
    BackupScheduleStatus:
      type: object
      required: [keep, by, since, next]
      properties:
        confirm: {$ref: "#/components/schemas/Confirm"}
        every: {type: string}
        at: {type: string}
        keep: {type: integer}
        by: {type: string, description: the user who set it}
        since: {type: string, description: when every or at was last changed}
        next: {type: string, description: "the time of the next attempt; in the past while it is due"}
        last: {$ref: "#/components/schemas/Backup"}
        failure:
          type: object
          description: The failed attempts since the last successful backup; absent if there are none.
          required: [since, at, attempts, member, error]
          properties:
            since: {type: string, description: the first attempt}
            at: {type: string, description: the last attempt}
            attempts: {type: integer}
            member: {type: string, description: the name of the member that made the last attempt}
            error: {type: string}
    ProfileRestore:
      type: object
      required: [backup, profiles, restored]
      properties:
        confirm: {$ref: "#/components/schemas/Confirm"}
        backup: {type: object, description: "the header of the backup, as in Restored", additionalProperties: true}
        profiles:
          type: array
          items:
            type: object
            required: [name, action]
            properties:
              name: {type: string}
              action: {type: string, enum: [create, replace, unchanged]}
              added: {type: array, items: {type: string}, description: keys of params}
              changed: {type: array, items: {type: string}, description: keys of params}
              removed: {type: array, items: {type: string}, description: keys of params}
              fields: {type: array, items: {type: string}, description: other fields that differ}
        mismatch: {type: string, description: "why the backup's migration state may differ from the cluster's; if present, the restore needs force"}
        restored: {type: boolean, description: false after a dry run}
    Trouble:
      type: object
      required: [id, type, since, text]
      properties:
        id: {type: string, description: id of the message that announced it}
        type: {$ref: "#/components/schemas/NotificationType"}
        service: {type: string}
        since: {type: string, description: when it was announced}
        call: {type: string, description: the key of its call in hosts/status}
        text: {type: string}
        hosts:
          type: array
          items:
            type: object
            required: [id, name]
            properties:
              id: {type: string}
              name: {type: string}
              ended: {type: string, description: "recovered, removed or released; absent while the host is affected"}
    Restored:
      type: object
      properties:
        warnings: {$ref: "#/components/schemas/LostGuards"}
        header:
          type: object
          properties:
            format: {type: integer}
            product: {type: string, description: version of the program that wrote the backup}
            version: {type: string, description: cluster version}
            level: {type: integer, description: protocol level}
            cluster: {type: string, description: id of the cluster that was backed up}
            made: {type: string}
            by: {type: string}
            reason: {type: string}
            index: {type: integer}
        records: {type: integer}
        profiles: {type: integer}
        users: {type: integer}
        sha256: {type: string}
        digest: {type: string, description: digest of the records only}
        cluster: {type: string, description: the new id of this cluster}
    RegistryJob:
      type: object
      properties:
        id: {type: string}
        retryFailed: {type: boolean}
        workerID: {type: string}
        status: {type: string, enum: [waiting, running, done, errored, canceled]}
        scheduledAt: {type: string}
        lastUpdated: {type: string}
        action: {type: string}
        retriesLeft: {type: integer}
        retriesTotal: {type: integer}
    Error:
      type: object
      required: [Model, Key, Type, Messages, Code]
      properties:
        Model: {type: string}
        Key: {type: string}
        Type: {type: string}
        Messages: {type: array, items: {type: string}, minItems: 1}
        Code: {type: integer, description: the HTTP status}
        Awaits: {type: string, description: "what a staging waits for; only in a 404 whose Model is uploads"}
    BlobInfo:
      type: object
      properties:
        Path: {type: string, description: "sha256:<hex>"}
        Size: {type: integer}
    Profile:
      type: object
      required: [Name]
      properties:
        Name: {type: string, description: "begins with a letter; letters, digits, - _ . and spaces"}
        Description: {type: string}
        Documentation: {type: string}
        Meta: {type: object, additionalProperties: {type: string}}
        Params: {type: object}
        Profiles: {type: array, items: {type: string}}
        Available: {type: boolean, readOnly: true}
        Validated: {type: boolean, readOnly: true}
        ReadOnly: {type: boolean, readOnly: true}
        Partial: {type: boolean, readOnly: true}
        Errors: {type: array, items: {type: string}, readOnly: true}
        Endpoint: {type: string}
        Bundle: {type: string}
    NewProfile:
      type: object
      description: "A profile as a client sends it: null is the same as an absent field, and fields set by the server are ignored."
      properties:
        Name: {type: string, description: "begins with a letter; letters, digits, - _ . and spaces; required if the path does not include it"}
        Description: {type: string}
        Documentation: {type: string}
        Meta: {type: [object, "null"], additionalProperties: {type: string}}
        Params: {type: [object, "null"]}
        Profiles: {type: [array, "null"], items: {type: string}}
        Available: {type: boolean}
        Validated: {type: boolean}
        ReadOnly: {type: boolean}
        Partial: {type: boolean}
        Errors: {type: [array, "null"], items: {type: string}}
        Endpoint: {type: string}
        Bundle: {type: string}
    Info:
      type: object
      required: [version, id, features, errors]
      properties:
        arch: {type: string}
        os: {type: string}
        version: {type: string}
        image: {type: string, description: "sha256:<hex> of the running executable"}
        id: {type: string}
        local_id: {type: string}
        server_hostname: {type: string, description: the name of the member}
        address: {type: string}
        api_port: {type: integer}
        ha_id: {type: string, description: id of the cluster}
        ha_enabled: {type: boolean, description: there are other members}
        ha_is_active: {type: boolean, description: this member is the leader}
        ha_active_id: {type: string, description: id of the leader; empty if no leader is known}
        ha_status: {type: string, enum: [Up, In-Sync, Connecting], description: "Up: this member is the leader; Connecting: no leader is known"}
        cluster_version: {type: string}
        features: {type: array, items: {type: string}}
        errors: {type: array, items: {type: string}, description: "problems of the member and its cluster, such as an obstacle to an upgrade or an older root helper"}
        needs_operator: {type: array, items: {type: string}, description: "those errors about the services' data that wait for a person; only in GET /info"}
    ClusterState:
      type: object
      properties:
        LoadBalanced: {type: boolean}
        Enabled: {type: boolean, description: there are other members}
        ConsensusEnabled: {type: boolean}
        ConsensusJoin: {type: string, description: the URL of the leader}
        VirtAddr: {type: string}
        ServerHostname: {type: string}
        ActiveUri: {type: string, description: the URL of the leader}
        Token: {type: string, maxLength: 0}
        HaID: {type: string, description: id of the cluster}
        Valid: {type: boolean}
        Roots: {type: array, maxItems: 0, description: never includes keys}
        ConsensusID: {type: string}
        VirtInterface: {type: string}
        VirtInterfaceScript: {type: string}
        ConsensusAddr: {type: string}
        ApiUrl: {type: string}
        Passive: {type: boolean, description: this member is not the leader}
        Observer: {type: boolean}
    Finding:
      type: object
      required: [name, severity, what]
      properties:
        name: {type: string, description: stable name; --ignore takes it for soft findings}
        severity: {type: string, enum: [hard, soft, advice], description: "soft: an operator may accept it; advice: it never blocks"}
        member: {type: string, description: member name; absent for the whole cluster}
        service: {type: string, description: "in a verification, the service that it is about"}
        what: {type: string}
        measured: {type: string}
        limit: {type: string}
        remedy: {type: string}
        ignored: {type: boolean, description: the operator has accepted it}
    Peer:
      type: object
      properties:
        ConsensusID: {type: string}
        ConsensusAddr: {type: string}
        ApiUrl: {type: string}
        Name: {type: string}
        Passive: {type: boolean}
        Observer: {type: boolean}
        Offline: {type: boolean, description: "the member does not respond, or reports that it cannot work"}
        Reason: {type: string, description: "why the member cannot work, and the remedy"}
        Voter: {type: boolean}
        Leader: {type: boolean}
        Applied: {type: integer}
        Version: {type: string}
        Image: {type: string, description: "sha256:<hex> of the running executable"}
        Platform: {type: string}
        Since: {type: string, format: date-time, description: when the member last started; left out while it does not answer}
    RunOptions:
      type: object
      additionalProperties: false
      properties:
        deadline: {type: string, default: 1h, description: time limit for a member's whole turn}
        probation: {type: string, default: 10s, description: how long a new member must stay healthy}
        at: {type: string, format: date-time, description: "when to start, at most 30 days ahead; a time less than a minute ago means now"}
        window: {type: string, example: "Mon-Fri 22:00-04:00 Europe/Berlin", description: "when members may be upgraded: [DAYS ]HH:MM[:SS]-HH:MM[:SS][ ZONE], several separated by ;"}
        exclude: {type: array, items: {type: string}, description: "names or ids of members to leave out; default: those excluded from the previous run or from staging"}
        await: {type: string, default: 0s, description: how much longer to wait for members that are down to join the checking phase}
        soak: {type: string, default: 30m, description: "how long the upgrade can still be rolled back when every member is done, before it completes automatically; 0 is at once; not with hold, nor with mode background"}
        hold: {type: boolean, description: completion waits for an operator}
        holdAfter: {type: integer, minimum: 0, description: pause after this number of members; 0 is never}
        onFailure: {type: string, enum: [halt, rollback], default: halt}
        ignore: {type: array, items: {type: string}, description: "soft findings that are accepted, by name"}
        force: {type: boolean, description: retry a build that failed before}
        backup: {type: string, enum: [none], description: "by default a backup is made before a minor or major upgrade, and before one that migrates data"}
        mode: {type: string, enum: [complete, background], default: complete, description: "how data is migrated: during the upgrade, with other writes refused, or in the background while the cluster serves"}
        throttle: {type: integer, minimum: 0, description: "maximum items per second for migrations; 0: no limit"}
        stall: {type: string, default: 2m, description: "how long a migration may block other writes without progress, before it is paused"}
        healthWait: {type: string, example: 90s, description: "how long a new version of a service may take to become healthy; without it, the manifest's timeout"}
        maxUnavailable: {type: string, example: "10%", description: "lowers how many instances of a service may be down at once: a number or a percentage; without it, the manifest's max-unavailable. In an upgrade of Theseus, how many observers restart together; without it, one"}
        "on": {type: string, example: env=staging, description: "only the hosts with all of these labels, or with these names, as in n1,n2"}
        parallel: {type: string, example: "25%", description: "how many hosts of a patch or a reboot may be out at once; default: 1"}
        apart: {type: string, description: a label; hosts with the same value are never out together}
        first: {type: string, description: "the hosts that go first, in the form of on"}
        bake: {type: string, example: 72h, description: how long the first hosts are watched before the others follow}
        requireApproval: {type: boolean, description: the others get only approved updates}
        more: {type: object, additionalProperties: {type: string}, description: "the options of protocol level 12 and later, by name; docs/reference/runs.md lists all options"}
    Run:
      type: object
      required: [ID, Kind, Status, Hosts]
      properties:
        ID: {type: string}
        Kind: {type: string, description: "upgrade, service-upgrade, service-restart, patch or reboot"}
        Status: {type: string, enum: [staged, working, finished, failed]}
        Hosts: {type: array, items: {type: string}, description: names}
        Title: {type: string}
        State: {type: string, description: "staged, working, waiting, baking, blocked, paused or stopping; at the end, its outcome"}
        Open: {type: boolean, description: it is on record and not completed}
        Outcome: {type: string, description: as in the history}
        Detail: {type: string, description: "its obstacle, its wait or its result, for display"}
        Done: {type: integer, description: how many of its hosts have nothing left to do}
        By: {type: string, description: who has staged it}
        NeedsOperator: {type: boolean, description: the param needs-operator of a run that is on record}
        Services: {type: array, items: {type: string}, description: the services that it upgrades or restarts}
        StartedBy: {type: string, description: who has started its last try; omitted for a run from before release 1.8}
        OrderedBy: {type: string, description: "StartedBy and By in one text, for display"}
        TakenBack: {$ref: "#/components/schemas/TakenBack"}
        Undone: {type: boolean, description: "it has failed, and each failed turn was taken back; the hosts that were done keep their changes"}
        Starts: {type: integer, description: more than 1 if it was repeated}
        Started: {type: string, format: date-time}
        Ended: {type: string, format: date-time}
        Selection: {type: object, additionalProperties: {type: string}, description: "the options on, parallel, apart, first and bake"}
    Labels:
      type: object
      description: At most 32. A name or value has 1 to 63 ASCII letters and digits, with . _ - or / between them.
      additionalProperties: {type: string}
    Group:
      type: object
      description: Hosts of which only a few may be out at once.
      required: [name, hosts, budget]
      properties:
        name: {type: string}
        service: {type: string}
        cluster: {type: string}
        hosts: {type: array, items: {type: string}}
        budget: {type: integer}
    Service:
      type: object
      properties:
        Name: {type: string}
        Version: {type: string, description: the lowest version that any host runs}
        Earlier:
          type: array
          description: its earlier releases, the newest first
          items:
            type: object
            properties:
              Package: {type: string}
              Version: {type: string}
              Refusal: {type: string, description: why the service cannot return to it now}
        Members:
          type: array
          items:
            type: object
            properties:
              Name: {type: string}
              Version: {type: string}
              DebVersion: {type: string, example: 1.22.1-9+deb12u12, description: the version of the Debian package that its files come from}
              Image: {type: string, description: the digest of its tree}
              Since: {type: string, description: "when the host was switched to its tree, by that host's clock"}
              Registered: {type: boolean, description: "the host's package manager owns its files; Image is then a constant, and Version may be empty"}
              Healthy: {type: boolean, description: also false if the member does not respond}
              Leader: {type: boolean}
              Cluster: {type: string, description: the last answer of its cluster command; absent if there was none}
              Group: {type: string, description: "the name of its cluster's group, which may span services; absent without Cluster"}
              Offline: {type: boolean, description: the member does not answer}
              Reason: {type: string, description: why it is not healthy}
              Issues: {type: array, items: {type: string}, description: "drift, and why the member cannot manage the service"}
              NotTried: {type: array, items: {type: string}, description: "the steps of a client that no turn can try, with remedies; not in the list of services"}
              ClientFault: {type: string, description: "the client checks that have worked, and now fail or cannot run; it does not change Healthy"}
              OwnTestFault: {type: string, description: "the failure of the healthy command in the host's host.yaml; it does not change Healthy"}
              InMaintenance: {type: boolean, description: "its host has a maintenance, at any step"}
              BackupsUnknown: {type: string, description: "why its host has not listed its backups; not in the list of services"}
              Backups:
                type: array
                description: "the backups on its host, oldest first; not in the list of services. One of release 1.7 or older has only Path and Time"
                items:
                  type: object
                  properties:
                    Path: {type: string, description: a directory on the host}
                    Time: {type: string, format: date-time, description: when its command began}
                    Reason: {type: string, enum: [upgrade, outage, contract, rollback]}
                    Size: {type: integer, format: int64, description: in bytes}
                    Version: {type: string, description: the version that the host had}
                    Target: {type: string, description: the version of the package whose command has run}
                    Cluster: {type: string, description: CLUSTER= of the env file at that time}
                    OneWay: {type: boolean, description: the rollback rule from Version to Target has a point of no return}
                    Partial: {type: boolean, description: it is being written or deleted}
    Host:
      type: object
      required: [Name, Enabled, Updates, SecurityUpdates, NeedsReboot, NeedsRestart, Leads, Maintenance]
      properties:
        Name: {type: string, description: the name of its member}
        Enabled: {type: boolean, description: root allows patches and reboots there}
        Updates: {type: integer, description: "the packages that a patch would upgrade, by the lists of the last refresh"}
        SecurityUpdates: {type: integer}
        Packages: {type: array, items: {$ref: "#/components/schemas/PackageChange"}, description: "those updates, and the ones that are left out"}
        HeldSecurityUpdates: {type: integer, description: the pending security updates that a patch leaves out}
        SecurityUnknown: {type: string, description: why the host cannot tell which security updates it lacks}
        Platform: {type: string, description: "the distribution's id, its codename or major version, and the architecture"}
        Unfinished: {type: string, description: "why the package database fails its check, such as for a half-configured package"}
        OldArchive: {type: boolean, description: its mirror has stopped following the distribution; SecurityUnknown names it}
        Builds:
          type: object
          description: the source package of the pending updates that no hold keeps out, and of the new packages that they bring, by name
          additionalProperties: {type: object, required: [source], properties: {source: {type: string}, version: {type: string}}}
        SecuritySince: {type: string, format: date-time, description: since when it has had security updates without a break}
        Unknown: {type: string, description: why the updates could not be determined; the counts are then 0}
        Fixes: {type: array, items: {$ref: "#/components/schemas/Fixes"}}
        Refreshed: {type: string, format: date-time, description: the last successful refresh of its package lists}
        RefreshError: {type: string, description: why the last refresh has failed}
        AsOf: {type: string, format: date-time, description: "with quick, the time of an earlier answer that stands in for a slow one"}
        NeedsReboot: {type: string, enum: ["yes", "no", unknown]}
        RebootReason: {type: string, description: "why it needs a reboot, or why that is unknown"}
        NeedsRestart: {type: array, items: {type: string}, description: the services that run a replaced file}
        Replaced: {type: object, additionalProperties: {type: string}, description: "the package of that file, by service"}
        OldCode: {type: array, items: {type: string}, description: "the packages whose replaced code still runs, and kernels that are not booted"}
        Stale:
          type: object
          additionalProperties: {type: string}
          description: for each other unit that runs replaced code, that code's package or else its file
        Unprotected: {type: array, items: {type: string}, description: listening units that are neither registered nor adopted}
        HostBound: {type: array, items: {type: string}, description: those of Unprotected that serve only their own host}
        FloatingAddresses:
          type: array
          items: {type: string}
          description: its additional addresses, if it runs a program that moves addresses, such as keepalived
        Distribution: {type: string, description: "with Installed, what is needed to choose the debs of an offline patch"}
        Installed: {type: object, additionalProperties: {type: string}, description: "the version of each installed package, by name:architecture"}
        Undo: {$ref: "#/components/schemas/UndoStatus"}
        FailedKernel: {type: string, description: "a kernel that has failed its trial boot; Kernel is pinned as the default in its place"}
        Kernel: {type: string}
        BootID: {type: string}
        Warnings: {type: array, items: {type: string}}
        Leads: {type: array, items: {type: string}, description: "the services whose leader it has, and theseus"}
        Maintenance:
          description: null unless it is in maintenance
          oneOf: [{$ref: "#/components/schemas/Maintenance"}, {type: "null"}]
        State: {type: string, description: "its part in the current run or maintenance, for display"}
        See: {type: string, description: "a command that explains State, which then ends with it"}
        BriefState: {type: string, description: "State without that end; only with See"}
        Offline: {type: boolean, description: its member does not answer}
        Labels: {$ref: "#/components/schemas/Labels"}
        SharedAddresses:
          type: array
          description: those of its floating addresses that other hosts have too, which is a fault
          items:
            type: object
            properties:
              address: {type: string}
              hosts: {type: array, items: {type: string}, description: the names of all its holders}
    PackageChange:
      type: object
      description: An update of one of the distribution's packages.
      required: [name, to]
      properties:
        name: {type: string, description: "with the architecture, unless that is the host's"}
        from: {type: string, description: absent for a new package}
        to: {type: string}
        security: {type: boolean}
        security-unknown: {type: boolean, description: no source says whether this is a security update}
        left-out: {type: string, description: why a patch does not install it}
    Fixes:
      type: object
      description: The CVE ids that the updates of some packages name. An update that names none has no entry.
      required: [packages]
      properties:
        packages: {type: array, items: {type: string}}
        cves: {type: array, items: {type: string}}
        unknown: {type: string, description: why cves may be incomplete}
    DatedUpdate:
      allOf:
        - $ref: "#/components/schemas/PackageChange"
        - type: object
          properties:
            first-seen: {type: string, format: date-time, description: when the host first had such an update of the package pending}
            days: {type: number, description: "from first-seen to the installation, or to the host's answer"}
            reverted: {type: boolean, description: "the turn has failed, and taken it back"}
    HostChange:
      type: object
      required: [kind, began, ended]
      properties:
        kind: {type: string, enum: [patch, reboot, undo, release, found, silence], description: found is a change that no run has recorded}
        began: {type: string, format: date-time}
        ended: {type: string, format: date-time}
        run: {type: string, description: also the id of its receipt}
        by: {type: string, description: "for a change that was found in a maintenance: its owner and its reason"}
        failure: {type: string, description: why the turn has failed}
        packages: {type: array, items: {$ref: "#/components/schemas/DatedUpdate"}}
        fixes: {type: array, items: {$ref: "#/components/schemas/Fixes"}}
        restarted: {type: array, items: {type: string}}
        booted: {type: string, description: "the running kernel, if the host has rebooted"}
    ReportedHost:
      type: object
      required: [name, state, pending, changes]
      properties:
        name: {type: string}
        labels: {$ref: "#/components/schemas/Labels"}
        state: {type: string, enum: [unknown, pending, installed, current, in-use, absent, removed], description: see docs/audit.md}
        why: {type: array, items: {type: string}}
        recorded: {type: string, format: date-time, description: when its records begin}
        heard: {type: string, format: date-time, description: "the time of pending, which is old if the host does not answer"}
        refreshed: {type: string, format: date-time}
        distribution: {type: string}
        kernel: {type: string}
        pending: {type: array, items: {$ref: "#/components/schemas/DatedUpdate"}}
        fixes: {type: array, items: {$ref: "#/components/schemas/Fixes"}}
        changes: {type: array, items: {$ref: "#/components/schemas/HostChange"}, description: newest first}
    HostReport:
      type: object
      required: [cluster, made, notes, hosts]
      properties:
        cluster: {type: string}
        made: {type: string, format: date-time}
        since: {type: string, format: date-time}
        until: {type: string, format: date-time, description: exclusive}
        "on": {type: string}
        cve: {type: string}
        notes: {type: array, items: {type: string}}
        hosts: {type: array, items: {$ref: "#/components/schemas/ReportedHost"}}
    Withheld:
      type: object
      required: [package, reason, by, at]
      properties:
        confirm: {$ref: "#/components/schemas/Confirm"}
        package: {type: string}
        version: {type: string, description: absent for all versions}
        source: {type: string, description: the other binaries of this source package are withheld too}
        reason: {type: string}
        shown: {type: string, description: "in the list, the reason without the log that it may quote"}
        by: {type: string}
        at: {type: string, format: date-time}
        run: {type: string, description: the id of the run whose failure or undo has withheld it}
        failed: {type: boolean, description: its own installation has failed}
        downgraded: {type: boolean, description: Theseus has withheld it because another tool has taken it back}
        blamed: {type: boolean, description: "a person has withheld it, and so has Theseus"}
        failed-on: {type: string, description: the name of the host on which that run has failed}
        search-on: {type: string, description: the id of the first host on which a schedule may try it again}
        warning: {type: string, description: "in the answer to a POST, if no host is known to have that version pending, or only for a kernel's headers and tools"}
    JudgedUpdate:
      type: object
      required: [source, version, packages, state]
      properties:
        source: {type: string}
        version: {type: string}
        packages: {type: array, items: {type: string}, description: its binaries}
        state: {type: string, description: "proven or ready if the hosts may install it; otherwise baking, untried, unproven, unapproved, ill, no-first, withheld, withdrawn or held"}
        why: {type: string}
    PendingUpdate:
      type: object
      required: [source, version, packages, state, platform, hosts, first-seen]
      properties:
        source: {type: string}
        version: {type: string}
        packages: {type: array, items: {type: string}, description: its binaries}
        state: {type: string, description: "proven or ready if the hosts may install it; otherwise baking, untried, unproven, unapproved, ill, no-first, withheld, withdrawn, unavailable or held"}
        word: {type: string, description: "for people: waiting or left out"}
        shown: {type: string, description: "the reason, for people"}
        why: {type: string}
        security: {type: boolean}
        platform: {type: string}
        hosts: {type: array, items: {type: string}, description: they lack it}
        installed: {type: array, items: {type: string}, description: the first hosts that have it}
        waits-for: {type: array, items: {type: string}, description: the first hosts that cause its state}
        first-seen: {type: string, format: date-time}
        run: {type: string, description: the id of the open patch that has downloaded it}
        arrives: {type: string, format: date-time, description: "the earliest time, if one can be named"}
    HostUpdates:
      type: object
      required: [updates]
      properties:
        updates: {type: array, items: {$ref: "#/components/schemas/PendingUpdate"}}
        unknown: {type: array, items: {type: string}, description: "hosts whose updates are not known, or may be out of date"}
    BlackoutStatus:
      type: object
      required: [name, from, until, by, state, hosts]
      properties:
        confirm: {$ref: "#/components/schemas/Confirm"}
        warnings: {$ref: "#/components/schemas/LostGuards"}
        name: {type: string}
        from: {type: string, format: date-time}
        until: {type: string, format: date-time}
        "on": {type: string, description: absent for all hosts}
        reason: {type: string}
        by: {type: string}
        state: {type: string, enum: [planned, active, ended]}
        hosts: {type: array, items: {type: string}, description: those that it matches now}
        notes: {type: array, items: {type: string}, description: "the windows that it covers, and those beside it; only in the answer to a PUT"}
    Alert:
      type: object
      required: [series]
      properties:
        series: {type: string, description: "its labels, for display"}
        since: {type: string, format: date-time}
    AlertSourceStatus:
      type: object
      required: [name, query, by, place, hosts, firing]
      properties:
        warnings: {$ref: "#/components/schemas/LostGuards"}
        name: {type: string}
        query: {type: string}
        "on": {type: string, description: absent for all hosts}
        by: {type: string}
        place: {type: string, description: "the URL's scheme and host; empty after a restore"}
        has-ca: {type: boolean}
        has-header: {type: boolean}
        warning: {type: string, description: "why the query may be unable to match an alert; only in the answer to a PUT"}
        hosts: {type: array, items: {type: string}, description: those that it matches now}
        firing: {type: array, items: {$ref: "#/components/schemas/Alert"}, description: of the last answer}
        error: {type: string, description: "why the alerts are unknown, which holds the hosts too"}
    AlertTest:
      type: object
      required: [member, firing]
      properties:
        member: {type: string}
        firing: {type: array, items: {$ref: "#/components/schemas/Alert"}}
        error: {type: string}
        warning: {type: string, description: "why the query may be unable to match an alert; it holds no host"}
    LostGuards:
      type: array
      items: {type: string}
      description: only in the answer to a write that takes hosts or versions out from under a guard; for display
    ApprovalList:
      type: object
      required: [run, required, updates, digest]
      properties:
        run: {type: string}
        required: {type: boolean, description: otherwise an approval can only waive the bake}
        digest: {type: string, description: of the sources and versions}
        relies-on: {type: string, description: "what the bake relies on, and what it lacks; for display"}
        reboots: {type: array, items: {type: string}, description: "the hosts whose turn has a reboot, for whatever reason"}
        updates:
          type: array
          items:
            type: object
            required: [source, version, packages, state, hosts]
            properties:
              source: {type: string}
              version: {type: string}
              packages: {type: array, items: {type: string}}
              state: {type: string, description: as in JudgedUpdate}
              word: {type: string, description: "for people: waiting or left out"}
              shown: {type: string, description: "the reason, for people"}
              why: {type: string}
              security: {type: boolean}
              hosts: {type: array, items: {type: string}, description: they lack it}
              approved-by: {type: string}
              bake:
                type: string
                enum: [baked, baking, unproven, untried]
                description: whether the first hosts have run it; the worst among its hosts
              from: {type: array, items: {type: string}, description: the versions that it replaces; absent for a new package}
              cves: {type: array, items: {type: string}, description: those that the update names}
              cves-unknown: {type: string, description: why cves may be incomplete}
              restarts: {type: array, items: {type: string}, description: services and other units}
              reboot: {type: boolean}
              restarts-unknown: {type: boolean, description: a host has not said what the update restarts}
              superseded: {type: string, enum: ["yes", "no", unknown], description: "by a later version, as of the hosts' last refresh"}
              superseded-by: {type: string}
    RetentionStatus:
      type: object
      required: [days, mib, bytes]
      properties:
        days: {type: integer}
        mib: {type: integer}
        bytes: {type: integer, description: in use}
        dropped: {type: string, format: date-time, description: the time of the newest record that was dropped}
    HostRun:
      type: object
      description: Marks a patch or a reboot of the hosts, which has no versions. Only an offline patch has a package.
      required: [reboot]
      properties:
        patch: {type: boolean, description: absent for a reboot}
        security: {type: boolean, description: the patch has only security updates}
        offline: {type: boolean, description: the patch installs the debs of the run's package}
        reboot: {type: string, enum: [always, if-needed, never]}
        only: {type: array, items: {type: string}, description: the ids of the hosts to work on; absent means all}
        restart-others: {type: boolean, description: the patch also restarts the other units that run replaced code}
        undo: {type: boolean, description: the patch installs the versions that each host had before its last patch}
        undo-of: {type: string, description: the id of the patch that an undo takes back}
        continues: {type: string, description: the id of a failed patch whose work this one carries on}
        scheduled:
          type: object
          description: Set if a schedule has started the patch.
          required: [purpose]
          properties:
            schedule: {type: string}
            purpose: {type: string, enum: [regular, search, catch-up]}
            first: {type: array, items: {type: string}, description: "in a catch-up, the ids of the schedule's first hosts"}
            bake: {type: string, description: "in a catch-up, the schedule's bake"}
            require-approval: {type: boolean, description: "in a catch-up, that option of the schedule"}
            set-at: {type: string, format: date-time, description: when the schedule was set}
            with-needed: {type: boolean, description: a search also installs the updates that its suspects need}
            left-out: {type: array, items: {type: string}, description: the ids of the hosts whose findings would have refused the run}
            lacks-first: {type: boolean, description: a first host of the schedule takes no part}
            suspects:
              type: array
              description: the withheld versions that a search tries
              items:
                type: object
                required: [package]
                properties: {package: {type: string}, version: {type: string}, source: {type: string}}
    HostUndo:
      type: object
      description: What can be undone of a host's turn, and after a failed turn what was. Only a host whose undo is on has it.
      properties:
        stays: {type: array, items: {$ref: "#/components/schemas/Staying"}, description: the old versions of all other packages are kept}
        fallback: {type: string, description: the kernel that boots if the trial boot of a new one fails}
        no-fallback: {type: string, description: why a new kernel has no fallback}
        patched: {type: string, format: date-time, description: "in a run that is an undo, the start of the patch that it takes back"}
        result: {type: string, enum: [undone, failed], description: "undone: the host is healthy and undrained; absent: no undo was tried"}
        reverted: {type: array, items: {type: string}, description: the packages that have their old versions again or were removed again}
        failed-kernel: {type: string, description: the kernel that the host has left for the fallback}
    Staying:
      type: object
      description: Packages that an undo leaves at their new versions.
      properties:
        packages: {type: array, items: {type: string}}
        why: {type: string}
    UndoStatus:
      type: object
      description: The last patch of a host whose undo is on.
      properties:
        Patched: {type: string, format: date-time, description: when that patch began to install; absent if there was none}
        Packages: {type: array, items: {$ref: "#/components/schemas/PackageChange"}, description: the changes that an undo would take back}
        Reverted: {type: array, items: {$ref: "#/components/schemas/PackageChange"}, description: the changes that are not in effect}
        Stays: {type: array, items: {$ref: "#/components/schemas/Staying"}}
        Bytes: {type: integer, description: the size of the kept versions}
        Unknown: {type: string, description: why the other fields could not be determined}
    HostWork:
      type: object
      description: "One host's part in a patch or a reboot: the plan before its turn, and the result after it."
      properties:
        packages: {type: array, items: {$ref: "#/components/schemas/PackageChange"}}
        left-out: {type: array, items: {type: string}, description: packages whose updates stay pending}
        withheld: {type: array, items: {type: string}, description: those of them that are withheld}
        earlier: {type: array, items: {$ref: "#/components/schemas/PackageChange"}, description: further suspects if the host is lost}
        wait: {$ref: "#/components/schemas/PatchWait"}
        repaired: {type: boolean, description: "the host has failed, and is healthy again"}
        unserved: {type: array, items: {type: string}, description: "in an undo, the services that have lost a client check since the patch"}
        restarts:
          type: object
          description: the planned restarts by source package, for a host that follows first hosts
          additionalProperties:
            type: object
            properties:
              units: {type: array, items: {type: string}}
              reboot: {type: boolean}
        downloads: {type: string, description: the id of a missed run whose downloads a catch-up installs}
        approvals:
          type: array
          description: those that have admitted its packages
          items:
            type: object
            properties:
              digest: {type: string}
              now: {type: boolean}
              run: {type: string, description: the id of the run that showed the list}
              by: {type: string}
              at: {type: string, format: date-time}
        unconfirmed: {type: array, items: {type: string}, description: packages that are left out because their updates came after the confirmed plan}
        not-admitted: {type: array, items: {$ref: "#/components/schemas/JudgedUpdate"}, description: planned updates that the host was not allowed to install at its turn}
        left-behind: {type: boolean, description: "the host has failed its checks, and the run goes on without it"}
        restart: {type: array, items: {type: string}, description: "services, in the order in which they stop"}
        reboot: {type: boolean}
        needs-reboot: {type: string, description: why the host still needs a reboot that the run does not allow}
        others: {type: array, items: {type: string}, description: the units that are restarted for restart-others}
        stale: {type: array, items: {type: string}, description: the units that still run replaced code after the turn}
        warnings: {type: array, items: {type: string}, description: such as a port or a route that the host has lost}
        fixes: {type: array, items: {$ref: "#/components/schemas/Fixes"}}
        unplanned: {type: array, items: {type: string}, description: the services that the installation restarted by itself}
        sources: {type: object, additionalProperties: {type: string}, description: "the source package by package, if it has another name"}
        failure: {type: string, description: "why the turn has failed, once its undo has begun"}
        undo: {$ref: "#/components/schemas/HostUndo"}
        stage: {type: string, enum: [installing, installed, restarting, rebooting, undoing], description: only during the step leaving or an undo}
        since: {type: string, format: date-time, description: the start of the stage}
        before: {$ref: "#/components/schemas/Boot"}
        after: {$ref: "#/components/schemas/Boot"}
    Boot:
      type: object
      description: One boot of a host. A host's work has `after` once it holds the result of its turn, also of one that failed.
      properties:
        id: {type: string}
        kernel: {type: string}
    HostPlan:
      type: object
      required: [ok, findings, hosts]
      properties:
        confirm: {$ref: "#/components/schemas/Confirm"}
        ok: {type: boolean, description: no finding refuses a start}
        findings: {type: array, items: {$ref: "#/components/schemas/Finding"}}
        hosts:
          type: array
          description: in the expected order of their turns; empty after a refusal
          items:
            allOf:
              - $ref: "#/components/schemas/HostWork"
              - type: object
                required: [name]
                properties:
                  name: {type: string}
                  leads: {type: array, items: {type: string}, description: the services among restart whose leader it has}
                  first: {type: boolean}
                  round: {type: integer, description: hosts with the same number are out together if all turns take equally long}
                  stops-early: {type: object, additionalProperties: {type: string}, description: "by service, why it stops before the installation"}
        groups: {type: array, items: {$ref: "#/components/schemas/Group"}}
    Maintenance:
      type: object
      required: [ID, Member, By, Reason, Since, Step, Stop]
      properties:
        ID: {type: string}
        Member: {type: string, description: the id of the host's member}
        By: {type: string}
        Reason: {type: string}
        Since: {type: string, format: date-time}
        Step: {type: string, enum: [entering, entered, exiting], description: the host may go only while it is entered}
        Why: {type: string, description: "what the step waits for; once entered, a warning"}
        Serving: {type: boolean, description: "the host had entered, and is back in service: Step is entering again, and it cannot be withdrawn"}
        Stop: {type: boolean, description: its services are stopped too}
        Exclude: {type: array, items: {type: string}, description: the ids of members that may be down}
        IgnoreQuorum: {type: boolean}
        Beside: {type: boolean}
    MaintenanceRequest:
      type: object
      additionalProperties: false
      required: [reason]
      properties:
        reason: {type: string, description: "one line of up to 500 bytes, which tells others why the host is out"}
        stop: {type: boolean, description: stop its services too; the exit starts them}
        exclude: {type: array, items: {type: string}, description: names or ids of other members that may be down}
        ignore-quorum: {type: boolean, description: accept that Theseus cannot write while the host is down}
        beside: {type: boolean, description: "wait only for the host's own groups, while other hosts may be out"}
    PatchSchedule:
      type: object
      required: [window]
      properties:
        name: {type: string, description: absent for the default schedule}
        window: {type: string, example: "Sun 02:00-05:00 Europe/Berlin", description: as the run option; one patch starts each time it opens}
        security: {type: boolean, description: install only security updates}
        no-reboot: {type: boolean, description: as for a patch}
        restart-others: {type: boolean, description: as for a patch}
        options:
          type: object
          description: the RunOptions that apply to a patch, checked when the schedule is set
          additionalProperties: false
          properties:
            deadline: {type: string}
            probation: {type: string}
            healthWait: {type: string}
            await: {type: string}
            holdAfter: {type: integer, minimum: 0}
            exclude: {type: array, items: {type: string}}
            ignore: {type: array, items: {type: string}}
            "on": {type: string}
            parallel: {type: string}
            apart: {type: string}
            first: {type: string}
            bake: {type: string}
            requireApproval: {type: boolean}
            more: {type: object, additionalProperties: {type: string}}
    PatchScheduleStatus:
      allOf:
        - $ref: "#/components/schemas/PatchSchedule"
        - type: object
          required: [by, since]
          properties:
            confirm: {$ref: "#/components/schemas/Confirm"}
            warnings: {$ref: "#/components/schemas/LostGuards"}
            by: {type: string}
            since: {type: string, format: date-time}
            next: {type: string, format: date-time, description: "the next attempt, which starts nothing while waits is set"}
            waits: {type: string, description: the run that must end before the next patch}
            relies-on: {type: string, description: "in the answer to a PUT, what the bake relies on and what it lacks; for display"}
            last:
              type: object
              description: the result in the last opening of the window
              required: [at, closes]
              properties:
                at: {type: string, format: date-time}
                closes: {type: string, format: date-time, description: the end of that opening}
                upgrade: {type: string, description: the id of the patch that was started or continued}
                refusal: {type: string, description: "why none was, or why that patch was not retried"}
                wait: {$ref: "#/components/schemas/PatchWait"}
                missed: {type: string, format: date-time, description: the end of the first of the preceding openings without a patch}
    PatchWait:
      type: object
      description: A reason why patching does not go on now.
      required: [cause]
      properties:
        cause: {type: string, description: "as in docs/reference/runbook.md; later releases add causes"}
        hosts: {type: array, items: {type: string}}
        run: {type: string}
        since: {type: string, format: date-time}
        until: {type: string, format: date-time}
        why: {type: string}
        choices:
          type: array
          description: the commands that need a person's judgement
          items: {type: object, required: [when, command], properties: {when: {type: string}, command: {type: string}}}
    Plan:
      type: object
      required: [from, to, hops]
      properties:
        from: {type: string, description: "the cluster version, or the version after a completion that is due"}
        to: {type: string}
        service: {type: string, description: the name of the package; left out for theseusd}
        from-label: {type: string, example: 3.4.23 (5d41402a), description: "a display version for a service, where the version alone is ambiguous: adds the Debian revision, or for a patch the start of the image digest"}
        to-label: {type: string, description: "like from-label, for the new version"}
        hops:
          type: array
          items:
            type: object
            required: [from, to, rule, reason, backup]
            properties:
              from: {type: string}
              to: {type: string, description: "a version, or a release line such as 3.2.x where no version is known"}
              rule: {type: string, enum: [patch, minor, major, exception, manifest]}
              reason: {type: string}
              known: {type: string, enum: [staged, named], description: the source that lists this version; absent if there is none}
              backup: {type: boolean, description: a backup is made before it}
        warn: {type: array, items: {type: string}, description: a recommended alternative}
        first: {type: array, items: {type: string}, description: a step required before the first hop}
        steps:
          type: array
          description: the steps of the first hop, in order, if it is started without options
          items:
            type: object
            required: [step, what]
            properties:
              step: {type: string, enum: [checking, rolling, verifying, migrating, soaking]}
              what: {type: string}
              takes: {type: string, example: 1m30s, description: "expected duration, based on earlier upgrades; absent if unknown"}
    Check:
      type: object
      properties:
        version: {type: string, description: the version that was tested}
        archive: {type: string, description: "sha256:<hex>"}
        ok: {type: boolean}
        findings: {type: array, items: {$ref: "#/components/schemas/Finding"}, description: findings for the whole cluster}
        members:
          type: array
          description: by name
          items:
            type: object
            properties:
              id: {type: string}
              name: {type: string}
              findings: {type: array, items: {$ref: "#/components/schemas/Finding"}, description: empty if the new version can take over on this member}
              replayed: {type: integer, description: number of commands since staging for which both versions produced the same result}
              note: {type: string, description: why the trial run was limited; otherwise empty}
              took: {type: string, examples: [1.2s]}
    Verify:
      type: object
      properties:
        version: {type: string, description: the version that every member should run}
        cluster: {type: string, description: the cluster version}
        archive: {type: string, description: '"sha256:<hex>" of the release on record, or ""'}
        ok: {type: boolean}
        members:
          type: array
          description: by name
          items:
            type: object
            properties:
              id: {type: string}
              name: {type: string}
              observer: {type: boolean}
              ok: {type: boolean}
              version: {type: string}
              image: {type: string, description: "sha256:<hex> of the executable that runs"}
              applied: {type: integer, description: index of the last applied log entry}
              wrote: {type: boolean, description: a test write through this member succeeded}
              read: {type: boolean, description: the test write was read back through this member and through another}
        findings:
          type: array
          description: "empty: no problems found. Their names are answers, version, image, record, capabilities, write, read and issue; for services also unhealthy, drift and leader."
          items: {$ref: "#/components/schemas/Finding"}
        notes: {type: array, items: {type: string}, description: informational notes that are not faults}
        services:
          type: array
          description: "the adopted services, by name; left out when there are none"
          items:
            type: object
            properties:
              name: {type: string}
              version: {type: string, description: the version that every host should run}
              image: {type: string, description: image of the package that installed it; empty if no upgrade did}
              hosts:
                type: array
                description: the hosts that responded, by name
                items:
                  type: object
                  properties:
                    name: {type: string}
                    ok: {type: boolean}
                    version: {type: string}
                    deb-version: {type: string}
                    image: {type: string}
                    healthy: {type: boolean}
                    leader: {type: boolean}
    TakenBack:
      type: object
      description: The mark of a patch whose updates a later undo has taken off some hosts.
      properties:
        run: {type: string, description: the ID of the last such undo}
        by: {type: string}
        at: {type: string, format: date-time}
        hosts: {type: array, items: {type: string}, description: names}
        whole: {type: boolean, description: these are all hosts that the patch has changed}
        mark: {type: string, description: "taken back, or taken back in part; for display"}
    FailedMigration:
      type: object
      description: A migration that had failed when the run was rolled back, unstaged or repeated.
      properties:
        name: {type: string}
        job: {type: string, description: the ID of the job whose log has its output}
        error: {type: string}
    Past:
      type: object
      properties:
        id: {type: string}
        service: {type: string, description: the name of the package; left out for theseusd}
        from: {type: string, description: version of the cluster when it was staged}
        to: {type: string}
        kind: {type: string, example: service-restart, description: "of the run: upgrade, service-upgrade, service-restart or hosts"}
        hosts: {$ref: "#/components/schemas/HostRun"}
        restart: {type: boolean, description: it is a rolling restart of the service}
        from-label: {type: string, example: 3.4.23 (5d41402a), description: "a display version for a service, where the version alone is ambiguous: adds the Debian revision, or for a patch the start of the image digest"}
        to-label: {type: string, description: "like from-label, for the new version"}
        can-return-to: {type: array, items: {type: string}, description: "those of its versions that the service can return to; only with name"}
        archive: {type: string, description: "sha256:<hex>"}
        status: {type: string, enum: [finished, failed]}
        outcome: {type: string, enum: [completed, soaking, held, rolled-back, stopped, failed]}
        asked-by: {type: string, description: the user who requested the rollback or the stop; omitted if neither was requested}
        final-state: {type: string}
        by: {type: string, description: who staged it}
        undone: {type: boolean, description: "it has failed, and each failed turn was taken back"}
        started-by: {type: string, description: who started this try; omitted for a run from before release 1.8}
        ordered-by: {type: string, description: "started-by and by in one text, for display"}
        taken-back: {$ref: "#/components/schemas/TakenBack"}
        staged: {type: string, format: date-time}
        started: {type: string, format: date-time, description: when the run began}
        ended: {type: string, format: date-time, description: the end of its last run}
        took: {type: string, example: 1m2.5s, description: from started to ended}
        completed: {type: boolean}
    Line:
      type: object
      description: A transcript line, with the cluster's state from that line on.
      required: [at, kind, text]
      properties:
        at: {type: string, format: date-time}
        kind:
          type: string
          enum: [phase, step, hand-over, migration, note]
          description: "the subject of the line: a change of phase, of a member's step or of the leader, a migration, or anything else"
        member: {type: string, description: name; absent when it is about the whole cluster}
        text: {type: string, description: the line of `transcript` without its time}
        shown: {type: string, description: "the text for people, without causes and logs; empty for an internal step"}
        phase: {type: string, enum: [staged, checking, rolling, verifying, migrating, finished, reverting, failed], description: the upgrade's phase}
        step: {type: string, description: "the step of the member that the line is about. It applies until a later line gives that member another step, or until a run (phase `checking`) or a rollback (`reverting`) begins"}
        leader: {type: string, description: "the leader's name, derived from the run's hand-overs; absent if they do not show it, since elections are not in the transcript"}
        took: {type: string, description: how long a hand-over took, example: 15ms}
        completed: {type: boolean, description: the line records the completion}
        service: {type: string, description: "the service that the member's step belongs to, in an upgrade of services"}
    PastUpgrade:
      allOf:
        - $ref: "#/components/schemas/Past"
        - type: object
          properties:
            runs: {type: integer}
            summary: {type: object, description: "the result of this try in words for people, as in the status"}
            failed-migration: {$ref: "#/components/schemas/FailedMigration"}
            options:
              type: object
              description: the options of its last run
              properties:
                deadline: {type: string}
                probation: {type: string}
                soak: {type: string}
                window: {type: string}
                exclude: {type: array, items: {type: string}}
            transcript: {type: array, items: {type: string}}
            passes:
              type: array
              description: the services of the package, in order
              items:
                type: object
                properties:
                  service: {type: string}
                  from: {type: string}
                  to: {type: string}
                  rollback: {type: string, description: "always, until-last, until-leader or never"}
                  current: {type: boolean, description: "in the tracking profile: nodes shows this pass"}
                  hosts: {type: integer}
                  finished: {type: integer}
            point-of-no-return:
              type: object
              description: left out when the upgrade can be rolled back until its completion
              properties:
                when: {type: array, items: {type: string}}
                passed: {type: string, format: date-time}
                next: {type: boolean, description: the next turn passes it}
            undo-warning: {type: string, description: "the writes that a rollback may drop, after an offline migration"}
            rollback-warning: {type: string, description: set while a rollback would leave migrated data to the previous version}
            confirm: {$ref: "#/components/schemas/ConfirmSet"}
            unstage-warning: {type: string, description: what becomes of an outage if its upgrade is unstaged}
            undo-risks:
              type: array
              description: what a rollback must have in its parameter ignore
              items: {type: string, enum: [writes, backup]}
            rollback-copies:
              type: array
              description: the copies of a service's data that rollbacks have made before their undo, oldest first
              items:
                type: object
                properties:
                  service: {type: string}
                  member: {type: string}
                  path: {type: string}
                  run: {type: integer}
            service-backups:
              type: array
              items:
                type: object
                properties:
                  service: {type: string}
                  member: {type: string}
                  path: {type: string}
                  run: {type: integer}
            hand-overs:
              type: array
              description: when leadership was handed over for the upgrade; left out when it was not
              items:
                type: object
                required: [from, to, at, took]
                properties:
                  from: {type: string, description: "a member, by name"}
                  to: {type: string}
                  at: {type: string, format: date-time}
                  took: {type: string, example: 15ms}
            members:
              type: array
              items:
                type: object
                properties:
                  id: {type: string}
                  name: {type: string}
                  service: {type: string, description: a member has one entry for each of its services; left out for theseusd}
                  from: {type: string, description: the version that the member ran before}
                  runs: {type: string, description: the version that the member ran at the end; empty if unknown}
                  from-deb: {type: string, description: "the Debian version for from, if a service has one"}
                  runs-deb: {type: string, description: the same for runs}
                  step: {type: string}
                  reason: {type: string}
                  attempts: {type: integer, description: attempts in its latest direction (upgrade or revert) in this run}
                  claimed: {type: string, description: when it last took its turn}
                  settled: {type: string, description: when that turn ended}
                  out: {type: string, example: 12.1s, description: "from claimed to settled, probation included"}
                  steps:
                    type: array
                    description: the times of its steps in this run
                    items:
                      type: object
                      required: [step, began]
                      properties:
                        step: {type: string}
                        began: {type: string, format: date-time}
                        ended: {type: string, format: date-time}
                        took: {type: string, example: 1.5s}
                  impact: {$ref: "#/components/schemas/Impact"}
                  host: {$ref: "#/components/schemas/HostWork"}
    NotificationType: {type: string, enum: [upgrade.waiting, member.reverted, upgrade.failed, upgrade.rolled-back, upgrade.finished,
      member.down, member.up, service.unhealthy, service.healthy, service.drift, service.drift-over, backup.failed, backup.recovered,
      patch.refused, maintenance.lasts, patch.superseded, patch.needs-operator, patch.resolved, patch.approval]}
    SignedReceipt:
      type: object
      description: a JSON Web Signature (RFC 7515) in its flattened form, by ES256
      required: [payload, protected, signature]
      properties:
        payload: {type: string, description: "the receipt, as JSON in base64url"}
        protected: {type: string}
        signature: {type: string}
    Impact:
      type: object
      description: the upgrade's impact on a member's clients, measured by other members' requests through it; omitted if there were none
      required: [out-of-service, longest-stall, probes, failed-probes]
      properties:
        out-of-service: {type: string, example: 312ms, description: "the longest wait for a new connection to be served; 0s for a member that had no turn and failed no probe"}
        longest-stall: {type: string, example: 340ms, description: the longest wait for a write or a consistent read}
        probes: {type: integer}
        failed-probes: {type: integer}
        series:
          type: array
          description: a time series; older samples are coarser
          items:
            type: object
            required: [at, slowest-ms, failed]
            properties:
              at: {type: string, format: date-time}
              slowest-ms: {type: integer, description: "the slowest response between this sample and the next, in milliseconds"}
              failed: {type: integer}
    EnrolRequest:
      type: object
      additionalProperties: false
      required: [Token, ID, Name, API, Raft, Version, Platform, Incarnation, CSR]
      properties:
        Token: {type: string, description: the join token}
        ID: {type: string}
        Name: {type: string}
        API: {type: string}
        Raft: {type: string}
        Version: {type: string}
        Image: {type: string}
        Platform: {type: string}
        Incarnation: {type: string}
        Observer: {type: boolean, description: join without a vote}
        CSR: {type: string, description: PEM}
paths:
  /healthz:
    get:
      operationId: getHealth
      summary: Liveness check.
      security: []
      responses:
        "200": {$ref: "#/components/responses/health"}
        default: {$ref: "#/components/responses/error"}
  /livez:
    get:
      operationId: getLiveness
      summary: Liveness check, the same as /healthz.
      security: []
      responses:
        "200": {$ref: "#/components/responses/health"}
        default: {$ref: "#/components/responses/error"}
  /readyz:
    get:
      operationId: getReadiness
      summary: Whether this member is ready for requests.
      security: []
      parameters:
        - {name: verbose, in: query, description: list every condition, schema: {type: string}}
      responses:
        "200": {$ref: "#/components/responses/health"}
        default: {$ref: "#/components/responses/error"}
  /metrics:
    get:
      operationId: getMetrics
      summary: This member's metrics, for Prometheus. With --metrics-public it needs no login.
      responses:
        "200":
          description: Prometheus' text format, version 0.0.4.
          content:
            text/plain: {schema: {type: string}}
        default: {$ref: "#/components/responses/error"}
  /upgradeprogress:
    get:
      operationId: getPublicProgress
      summary: Progress of an upgrade's data migration, as numbers. It needs no login.
      security: []
      responses:
        "200":
          description: The numbers; 100 percent when there is nothing to migrate.
          content:
            application/json:
              schema:
                allOf:
                  - $ref: "#/components/schemas/MigrationCount"
                  - type: object
                    properties:
                      status: {type: string, enum: [none, staged, working, finished, failed], description: the upgrade's status}
                      mode: {type: string}
                      state: {type: string, enum: [none, waiting, running, paused, failed, done, completed], description: the state of its data migration}
        default: {$ref: "#/components/responses/error"}
  /openapi.yaml:
    get:
      operationId: getDescription
      summary: This description.
      security: []
      responses:
        "200":
          description: This description.
          content:
            application/yaml: {}
        default: {$ref: "#/components/responses/error"}
  /openapi.json:
    get:
      operationId: getDescriptionInJSON
      summary: This description, in JSON.
      security: []
      responses:
        "200":
          description: This description.
          content:
            application/json: {}
        default: {$ref: "#/components/responses/error"}
  /:
    get:
      operationId: getDashboard
      summary: The dashboard.
      security: []
      responses:
        "200":
          description: A page for browsers.
          content:
            text/html: {}
        default: {$ref: "#/components/responses/error"}
  /page/{key}:
    parameters: [{$ref: "#/components/parameters/key"}]
    get:
      operationId: getDashboardFile
      summary: The dashboard's static files.
      security: []
      responses:
        "200":
          description: The file, with an ETag.
          content:
            text/javascript: {}
            text/css: {}
            image/svg+xml: {}
        default: {$ref: "#/components/responses/error"}
  /api/v3/info:
    get:
      operationId: getInfo
      summary: Information about the member that receives the request.
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        "200":
          description: Info in Digital Rebar's names.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Info"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/users:
    get:
      operationId: listUsers
      summary: All users, by name. For admins, like the other user routes unless they state otherwise.
      parameters:
        - {$ref: "#/components/parameters/consistent"}
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/offset"}
        - {$ref: "#/components/parameters/sort"}
        - {$ref: "#/components/parameters/reverse"}
        - {$ref: "#/components/parameters/slim"}
        - {$ref: "#/components/parameters/params"}
        - {$ref: "#/components/parameters/fields"}
      responses:
        "200":
          description: The users.
          headers:
            X-DRP-LIST-FILTER-COUNT: {description: number of objects in the response, schema: {type: integer}}
          content:
            application/json:
              schema: {type: array, items: {$ref: "#/components/schemas/User"}}
        default: {$ref: "#/components/responses/error"}
    post:
      operationId: createUser
      summary: Create a user, a viewer unless Roles says otherwise. A user without a Password cannot log in yet.
      requestBody: {$ref: "#/components/requestBodies/user"}
      responses:
        "201": {$ref: "#/components/responses/user"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/users/{name}:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      operationId: getUser
      summary: One user. Users other than admins can see only themselves.
      description: "Supports long polling with If-None-Match and Prefer: wait=SECONDS, like a profile."
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        "200": {$ref: "#/components/responses/user"}
        default: {$ref: "#/components/responses/error"}
    put:
      operationId: putUser
      summary: Give a user another role. 409 for the last admin with a password.
      parameters: [{$ref: "#/components/parameters/confirm"}]
      requestBody: {$ref: "#/components/requestBodies/user"}
      responses:
        "200": {$ref: "#/components/responses/user"}
        default: {$ref: "#/components/responses/error"}
    patch:
      operationId: patchUser
      summary: Change a user's role with a patch. 409 if a test of the patch fails.
      requestBody: {$ref: "#/components/requestBodies/patch"}
      responses:
        "200": {$ref: "#/components/responses/user"}
        default: {$ref: "#/components/responses/error"}
    delete:
      operationId: deleteUser
      summary: Delete a user, with the user's tokens. 409 for the last admin with a password.
      parameters: [{$ref: "#/components/parameters/confirm"}]
      responses:
        "200": {$ref: "#/components/responses/user"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/users/{name}/password:
    parameters: [{$ref: "#/components/parameters/name"}]
    put:
      operationId: changePassword
      summary: Change a password and revoke all of the user's tokens. For admins, and for the user when logged in with the password.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [Password]
              properties:
                Password: {type: string, minLength: 8}
      responses:
        "200": {$ref: "#/components/responses/user"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/users/{name}/tokens:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      operationId: listTokens
      summary: A user's valid tokens. For admins, and for the user when logged in with the password.
      parameters:
        - {$ref: "#/components/parameters/consistent"}
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/offset"}
        - {$ref: "#/components/parameters/sort"}
        - {$ref: "#/components/parameters/reverse"}
        - {$ref: "#/components/parameters/slim"}
        - {$ref: "#/components/parameters/params"}
        - {$ref: "#/components/parameters/fields"}
      responses:
        "200":
          description: The tokens, without their secrets, in order of expiry.
          content:
            application/json:
              schema:
                type: array
                items:
                  type: object
                  properties:
                    ID: {type: string}
                    User: {type: string}
                    Role: {type: string}
                    Made: {type: string, format: date-time}
                    Expires: {type: string, format: date-time}
                    Parent: {type: string, description: the ID of the token that was used to create it}
        default: {$ref: "#/components/responses/error"}
  /api/v3/users/{name}/tokens/{id}:
    parameters: [{$ref: "#/components/parameters/name"}, {$ref: "#/components/parameters/id"}]
    delete:
      operationId: revokeToken
      summary: Revoke a token and all tokens created with it. For admins, for the user when logged in with the password, and for the token's holder. The id `current` means the token of the request.
      responses:
        "200": {$ref: "#/components/responses/done"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/users/{name}/token:
    get:
      operationId: createToken
      summary: Log in. The token is valid on every member. A token created with another token of its user does not outlive it. An admin may name any user.
      parameters:
        - {$ref: "#/components/parameters/name"}
        - {name: ttl, in: query, description: seconds, schema: {type: integer, minimum: 1, maximum: 2592000, default: 28800}}
        - {name: role, in: query, description: the token's role; at most the caller's and the user's, schema: {type: string, enum: [viewer, operator, admin]}}
      responses:
        "200":
          description: A token for the named user.
          content:
            application/json:
              schema:
                type: object
                properties:
                  Token: {type: string}
                  Info: {$ref: "#/components/schemas/Info"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/profiles:
    get:
      operationId: listProfiles
      summary: All profiles, in byte order of their names. With limit alone, or with limit and after, it returns one page, without the tracking profile.
      parameters:
        - {$ref: "#/components/parameters/consistent"}
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/offset"}
        - {$ref: "#/components/parameters/sort"}
        - {$ref: "#/components/parameters/reverse"}
        - {$ref: "#/components/parameters/slim"}
        - {$ref: "#/components/parameters/params"}
        - {$ref: "#/components/parameters/fields"}
        - {name: after, in: query, description: start after this name; can be combined only with limit, schema: {type: string}}
      responses:
        "200":
          description: The profiles.
          headers:
            X-DRP-LIST-FILTER-COUNT: {description: number of objects in the response, schema: {type: integer}}
          content:
            application/json:
              schema: {type: array, items: {$ref: "#/components/schemas/Profile"}}
        default: {$ref: "#/components/responses/error"}
    post:
      operationId: createProfile
      summary: Create a profile.
      requestBody: {$ref: "#/components/requestBodies/profile"}
      responses:
        "201": {$ref: "#/components/responses/profile"}
        default: {$ref: "#/components/responses/error"}
    patch:
      operationId: changeParams
      summary: >-
        Atomically change params of any profiles, if each has its expected value. 404 when there is no such profile, 409
        when a param does not match Was. The body may be 1 MiB at most.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/Changes"}
      responses:
        "200": {$ref: "#/components/responses/done"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/profiles/{name}:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      operationId: getProfile
      summary: One profile. rackn-system-upgrade-tracking shows the system upgrade.
      description: "With If-None-Match and Prefer: wait=SECONDS it is answered once the profile has changed; 304 after that time, ten minutes at most."
      parameters: [{$ref: "#/components/parameters/consistent"}, {$ref: "#/components/parameters/slim"}, {$ref: "#/components/parameters/params"}]
      responses:
        "200": {$ref: "#/components/responses/profile"}
        default: {$ref: "#/components/responses/error"}
    put:
      operationId: putProfile
      summary: Replace a profile.
      requestBody: {$ref: "#/components/requestBodies/profile"}
      responses:
        "200": {$ref: "#/components/responses/profile"}
        default: {$ref: "#/components/responses/error"}
    patch:
      operationId: patchProfile
      summary: Patch the stored profile. 409 if a test of the patch fails; nothing is changed then.
      requestBody: {$ref: "#/components/requestBodies/patch"}
      responses:
        "200": {$ref: "#/components/responses/profile"}
        default: {$ref: "#/components/responses/error"}
    delete:
      operationId: deleteProfile
      summary: Remove a profile and return its last value.
      responses:
        "200": {$ref: "#/components/responses/profile"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/profiles/{name}/params:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      operationId: getParams
      summary: All params.
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        "200": {$ref: "#/components/responses/params"}
        default: {$ref: "#/components/responses/error"}
    post:
      operationId: putParams
      summary: Replace all params.
      requestBody: {$ref: "#/components/requestBodies/params"}
      responses:
        "200": {$ref: "#/components/responses/params"}
        default: {$ref: "#/components/responses/error"}
    patch:
      operationId: patchParams
      summary: Patch the stored params, like PATCH of the profile.
      requestBody: {$ref: "#/components/requestBodies/patch"}
      responses:
        "200": {$ref: "#/components/responses/params"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/profiles/{name}/params/{key}:
    parameters: [{$ref: "#/components/parameters/name"}, {$ref: "#/components/parameters/key"}]
    get:
      operationId: getParam
      summary: One param.
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        "200": {$ref: "#/components/responses/value"}
        default: {$ref: "#/components/responses/error"}
    post:
      operationId: putParam
      summary: Set a param.
      requestBody: {$ref: "#/components/requestBodies/value"}
      responses:
        "200": {$ref: "#/components/responses/value"}
        default: {$ref: "#/components/responses/error"}
    delete:
      operationId: deleteParam
      summary: Remove a param and return its last value.
      responses:
        "200": {$ref: "#/components/responses/value"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/upgrade:
    post:
      operationId: upgradeInOneStep
      summary: Stage and start in one step, in a cluster of one; a larger one answers 409 before it reads the body.
      requestBody:
        description: The file itself, or a form (multipart/form-data) with the file as its only field.
        required: true
        content:
          application/octet-stream: {}
      responses:
        "200": {$ref: "#/components/responses/blob"}
        "201": {$ref: "#/components/responses/blob"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/upgrade/stage:
    get:
      operationId: getUpload
      summary: The received size of an upload, on the member that has the most; 404 when no member has any of it.
      parameters:
        - {$ref: "#/components/parameters/consistent"}
        - name: sha256
          in: query
          required: true
          description: SHA-256 of the whole archive, in hex
          schema: {type: string}
      responses:
        "200":
          description: Where to continue from.
          content:
            application/json:
              schema:
                type: object
                properties:
                  Path: {type: string, description: "sha256:<hex>"}
                  Size: {type: integer, description: "bytes that were received, from the beginning"}
                  Total: {type: integer, description: "bytes of the whole archive; 0: not known"}
        default: {$ref: "#/components/responses/error"}
    post:
      operationId: stageUpgrade
      summary: Upload an upgrade archive; answers when every member has verified its own copy.
      description: |
        An upload that gives its sha256 can be resumed through any member: use GET to find how much was received, and send the
        rest with Content-Range. A part that does not reach the end is answered 202 once it is on disk. A part that does not
        begin where the upload ends is answered 416, with the offset to continue from (and a Range header).
      parameters:
        - name: sha256
          in: query
          description: SHA-256 of the whole archive, in hex
          schema: {type: string}
        - name: exclude
          in: query
          description: members not to wait for, by name or id; repeated, or with commas
          schema: {type: string}
        - name: Content-Range
          in: header
          description: "bytes FIRST-LAST/TOTAL, both included; bytes */TOTAL with an empty body when all bytes were received"
          schema: {type: string}
      requestBody:
        description: The file itself, or a form (multipart/form-data) with the file as its only field.
        required: true
        content:
          application/octet-stream: {}
      responses:
        "200": {$ref: "#/components/responses/blob"}
        "201": {$ref: "#/components/responses/blob"}
        "202": {$ref: "#/components/responses/blob"}
        "416":
          description: The part does not begin where the upload ends.
          headers:
            Range: {schema: {type: string}, description: the bytes that were received}
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Error"}
        default: {$ref: "#/components/responses/error"}
    delete:
      operationId: unstageUpgrade
      parameters: [{$ref: "#/components/parameters/upgrade"}, {$ref: "#/components/parameters/confirm"}]
      summary: Delete the upgrade; 202 if the current step must end first. A finished upgrade is completed first.
      responses:
        "200":
          description: Done.
          content:
            application/json:
              schema:
                type: object
                properties:
                  completed: {type: string, description: "the version whose upgrade this request completed, so that it can no longer be rolled back"}
        "202": {$ref: "#/components/responses/done"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/upgrade/run:
    post:
      operationId: startUpgrade
      parameters: [{$ref: "#/components/parameters/upgrade"}, {$ref: "#/components/parameters/confirm"}]
      summary: >-
        Start the staged upgrade, or retry a failed one. If an upgrade is running, nothing new starts, and options that differ from its own are refused with 409.
      requestBody:
        content:
          application/json:
            schema: {$ref: "#/components/schemas/RunOptions"}
      responses:
        "202": {$ref: "#/components/responses/profile"}
        default: {$ref: "#/components/responses/error"}
    delete:
      operationId: cancelUpgrade
      parameters: [{$ref: "#/components/parameters/upgrade"}, {$ref: "#/components/parameters/confirm"}]
      summary: Cancel a start that was scheduled, or a rollback while it undoes data migrations; 404 when there is none, 409 when the upgrade or the rollback has started already.
      responses:
        "200": {$ref: "#/components/responses/done"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/upgrade/transcript:
    get:
      operationId: listLines
      summary: The transcript of the current upgrade as data, oldest line first; 404 when nothing is staged.
      description: It has the last 1000 lines. `reverse=true&limit=20` answers the newest 20, `member=n2&kind=step` the steps of one member.
      parameters:
        - {$ref: "#/components/parameters/upgrade"}
        - {$ref: "#/components/parameters/consistent"}
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/offset"}
        - {$ref: "#/components/parameters/sort"}
        - {$ref: "#/components/parameters/reverse"}
        - {$ref: "#/components/parameters/slim"}
        - {$ref: "#/components/parameters/params"}
        - {$ref: "#/components/parameters/fields"}
      responses:
        "200":
          description: The lines.
          content:
            application/json:
              schema: {type: array, items: {$ref: "#/components/schemas/Line"}}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/upgrade/history:
    get:
      operationId: listUpgrades
      summary: The last twenty runs that have ended, the newest first. With `name` or `since`, all that have a receipt too.
      parameters:
        - {name: name, in: query, description: only the runs of this package, schema: {type: string}}
        - {name: since, in: query, description: "only those that have ended since then, such as 2027-01-05 or 30d", schema: {type: string}}
        - {$ref: "#/components/parameters/consistent"}
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/offset"}
        - {$ref: "#/components/parameters/sort"}
        - {$ref: "#/components/parameters/reverse"}
        - {$ref: "#/components/parameters/slim"}
        - {$ref: "#/components/parameters/params"}
        - {$ref: "#/components/parameters/fields"}
      responses:
        "200":
          description: The upgrades.
          content:
            application/json:
              schema: {type: array, items: {$ref: "#/components/schemas/Past"}}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/upgrade/history/{id}:
    parameters: [{name: id, in: path, required: true, schema: {type: string}}]
    get:
      operationId: getUpgrade
      summary: One upgrade that has ended, with its transcript and the outcome of each member.
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        "200":
          description: The upgrade.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/PastUpgrade"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/upgrade/history/{id}/transcript:
    parameters: [{name: id, in: path, required: true, schema: {type: string}}]
    get:
      operationId: listPastLines
      summary: The transcript of an upgrade that has ended, as data, the oldest line first.
      parameters:
        - {$ref: "#/components/parameters/consistent"}
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/offset"}
        - {$ref: "#/components/parameters/sort"}
        - {$ref: "#/components/parameters/reverse"}
        - {$ref: "#/components/parameters/slim"}
        - {$ref: "#/components/parameters/params"}
        - {$ref: "#/components/parameters/fields"}
      responses:
        "200":
          description: The lines.
          content:
            application/json:
              schema: {type: array, items: {$ref: "#/components/schemas/Line"}}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/upgrade/history/{id}/receipt:
    parameters: [{name: id, in: path, required: true, schema: {type: string}}]
    get:
      operationId: getUpgradeReceipt
      summary: The receipt of an upgrade that has ended, signed by the cluster.
      description: >-
        Its payload records who approved the upgrade, each member's version before and after, and the impact on clients. The certificate in the protected header (x5c) is
        signed by the CA of the API. `theseus system upgrade receipt --file` verifies it offline. 404 until it is created, a few seconds after the upgrade ends.
        For a patch or a reboot the payload has `hosts` (a HostRun), and each member has `host` (a HostWork) in place of versions.
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        "200":
          description: The receipt.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/SignedReceipt"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/upgrade/history/{id}/receipt/ca:
    parameters: [{name: id, in: path, required: true, schema: {type: string}}]
    get:
      operationId: getReceiptCA
      summary: The CA from the time of a receipt, which a rotation or a restore may have replaced since.
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        "200":
          description: The certificate in PEM.
          content:
            application/json:
              schema: {type: object, required: [Certificate], properties: {Certificate: {type: string}}}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/upgrade/status:
    get:
      operationId: getUpgradeStatus
      summary: The tracking profile; 404 when nothing is staged.
      description: In a patch or a reboot it has the param `hosts` (a HostRun), and each of `nodes` has `host` (a HostWork) once it is checked.
      parameters: [{$ref: "#/components/parameters/consistent"}, {$ref: "#/components/parameters/upgrade"}]
      responses:
        "200": {$ref: "#/components/responses/profile"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/upgrade/progress:
    get:
      operationId: getUpgradeProgress
      summary: Progress of the upgrade's data migration, overall and for each migration.
      parameters: [{$ref: "#/components/parameters/consistent"}, {$ref: "#/components/parameters/upgrade"}]
      responses:
        "200":
          description: The progress.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/MigrationReport"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/upgrade/exec:
    post:
      operationId: upgradeMember
      summary: Ask the member that receives the request to upgrade itself; it does so when its turn comes.
      responses:
        "202": {$ref: "#/components/responses/done"}
        "204": {description: It runs the staged image already.}
        default: {$ref: "#/components/responses/error"}
  /api/v3/audit:
    get:
      operationId: listAudit
      summary: The audit trail, newest entry first.
      parameters:
        - {$ref: "#/components/parameters/consistent"}
        - name: limit
          in: query
          description: maximum number of entries
          schema: {type: integer, minimum: 1, maximum: 1000, default: 100}
        - name: before
          in: query
          description: only entries before this index
          schema: {type: integer, minimum: 1}
        - name: class
          in: query
          description: only entries of this class
          schema: {type: string, enum: [admin, upgrade, work, data, login, password, join, refused]}
      responses:
        "200":
          description: The entries.
          content:
            application/json:
              schema:
                type: array
                items:
                  type: object
                  properties:
                    index: {type: integer, description: index of its log entry}
                    at: {type: string, format: date-time}
                    by: {type: string, description: the user; "no login" for refused requests}
                    from: {type: string, description: the address that the request came from}
                    through: {type: string, description: the name of the member that received the request}
                    what: {type: string, description: a description of the action}
                    sum:
                      type: object
                      description: present for refused requests, which share one entry
                      properties:
                        count: {type: integer}
                        first: {type: string, format: date-time}
                        last: {type: string, format: date-time}
                    class: {type: string, description: "the hash chain that it belongs to; each keeps its last 10,000 entries"}
                    seq: {type: integer, description: "position in its chain, from 1, without gaps"}
                    previous: {type: string, description: "the SHA-256, in hex, of the previous entry in its chain, as compact JSON"}
                    taken: {type: integer, description: "for an entry that predates hash chaining, the index at which it was added to a chain"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/features:
    get:
      operationId: listFeatures
      summary: Which features of this version are available, and which are off until an upgrade is completed, with the reason.
      parameters:
        - {$ref: "#/components/parameters/consistent"}
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/offset"}
        - {$ref: "#/components/parameters/sort"}
        - {$ref: "#/components/parameters/reverse"}
        - {$ref: "#/components/parameters/slim"}
        - {$ref: "#/components/parameters/params"}
        - {$ref: "#/components/parameters/fields"}
      responses:
        "200":
          description: The features.
          content:
            application/json:
              schema:
                type: array
                items:
                  type: object
                  properties:
                    name: {type: string}
                    what: {type: string}
                    active: {type: boolean}
                    reason: {type: string}
        default: {$ref: "#/components/responses/error"}
  /api/v3/jobs:
    get:
      operationId: listJobs
      summary: All jobs on record, the newest first, without their logs.
      parameters:
        - {$ref: "#/components/parameters/consistent"}
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/offset"}
        - {$ref: "#/components/parameters/sort"}
        - {$ref: "#/components/parameters/reverse"}
        - {$ref: "#/components/parameters/slim"}
        - {$ref: "#/components/parameters/params"}
        - {$ref: "#/components/parameters/fields"}
      responses:
        "200":
          description: The jobs.
          content:
            application/json:
              schema: {type: array, items: {$ref: "#/components/schemas/Job"}}
        default: {$ref: "#/components/responses/error"}
    post:
      operationId: createJob
      summary: >-
        Run an action. If one of its jobs waits for an operator, that job is retried from where it stopped (202); otherwise a new job is
        created (201). 409 while one is running, 422 for an unknown action.
      requestBody: {$ref: "#/components/requestBodies/job"}
      responses:
        "201": {$ref: "#/components/responses/job"}
        "202": {$ref: "#/components/responses/job"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/jobs/{id}:
    parameters: [{$ref: "#/components/parameters/id"}]
    get:
      operationId: getJob
      summary: One job, with its log.
      description: "Supports long polling with If-None-Match and Prefer: wait=SECONDS, like a profile."
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        "200": {$ref: "#/components/responses/job"}
        default: {$ref: "#/components/responses/error"}
    delete:
      operationId: cancelJob
      summary: Cancel a job permanently. Its changes are not undone. 409 if it has ended.
      responses:
        "200": {$ref: "#/components/responses/job"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/events:
    get:
      operationId: followEvents
      summary: Changes to profiles, members, jobs, users and the upgrade, as server-sent events.
      description: |
        Each event's id is the index of its log entry. A client that reconnects to any member with the last id it has seen receives every later event exactly
        once. A block with an id and no data only updates the client's position. An event of type reset means that older events are no longer stored, and names what to read again. The stream ends when the
        member restarts or the login ends. Each event is sent only to users who may read its object; user events go only to admins.
      security: [{password: []}, {token: []}, {query: []}]
      parameters:
        - name: Last-Event-ID
          in: header
          description: the id of the last event seen, as browsers send it; it takes precedence over after
          schema: {type: string}
        - name: after
          in: query
          description: like Last-Event-ID, for other clients; also accepts the X-Theseus-Index of an earlier read. By default the stream starts now.
          schema: {type: string}
        - name: filter
          in: query
          description: TYPE.ACTION.KEY, each part * or a comma-separated list; append .FIELD=VALUE to match only objects with that value, as in list filters
          schema: {type: string, default: "*.*.*"}
        - name: once
          in: query
          description: true ends with the newest event and does not wait for more
          schema: {type: boolean, default: false}
      responses:
        "200":
          description: A stream of events; the data of each is an Event.
          content:
            text/event-stream: {schema: {type: string}}
        default: {$ref: "#/components/responses/error"}
    post:
      operationId: postEvent
      summary: Publish a custom event to subscribers. 422 for a type that is reserved for the cluster.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/Event"}
      responses:
        "204": {description: The event is in the log. Time and Principal are taken from the request.}
        default: {$ref: "#/components/responses/error"}
  /api/v3/ws:
    get:
      operationId: openWebsocket
      summary: The same events over a websocket, as Digital Rebar's clients expect it.
      description: |
        The client sends "register FILTER" and "deregister FILTER" as text, with a filter like that of /api/v3/events. Each is answered by an event of type websocket, whose Action is the command and whose Key is the filter. Matching events are sent from
        then on. The member closes the connection when it restarts (1012), or when it does not understand a message or the login ends (1008).
      security: [{password: []}, {token: []}, {query: []}]
      responses:
        "101": {description: "Text messages follow, each with one Event."}
        default: {$ref: "#/components/responses/error"}
  /api/v3/jobs/{id}/log:
    parameters: [{$ref: "#/components/parameters/id"}]
    get:
      operationId: getJobLog
      summary: The last lines of a job's log.
      parameters:
        - {$ref: "#/components/parameters/consistent"}
        - name: follow
          in: query
          description: true streams new lines until the job ends or waits for an operator, or the member restarts
          schema: {type: boolean, default: false}
      responses:
        "200":
          description: The log lines, each with its time.
          content:
            text/plain: {schema: {type: string}}
        default: {$ref: "#/components/responses/error"}
  /api/v3/jobs/{id}/pause:
    parameters: [{$ref: "#/components/parameters/id"}]
    post:
      operationId: pauseJob
      summary: Pause a job's migration after the current step. 409 for a job that is not a migration or has ended.
      responses:
        "200": {$ref: "#/components/responses/job"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/jobs/{id}/resume:
    parameters: [{$ref: "#/components/parameters/id"}]
    post:
      operationId: resumeJob
      summary: Resume a paused migration.
      responses:
        "200": {$ref: "#/components/responses/job"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/jobs/{id}/pace:
    parameters: [{$ref: "#/components/parameters/id"}]
    post:
      operationId: paceJob
      summary: Set a migration's rate limit.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [rate]
              properties:
                rate: {type: integer, minimum: 0, description: "maximum items per second; 0: no limit"}
      responses:
        "200": {$ref: "#/components/responses/job"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/backups:
    get:
      operationId: listBackups
      summary: The backups on all members, newest first. Members whose backups could not be listed are named in silent, and also in errors with the cause if they are up. 409 if no member can list its backups.
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        "200":
          description: The backups.
          content:
            application/json:
              schema: {type: object, properties: {backups: {type: array, items: {$ref: "#/components/schemas/Backup"}}, silent: {type: array, items: {type: string}}, errors: {type: object, additionalProperties: {type: string}}}}
        default: {$ref: "#/components/responses/error"}
    post:
      operationId: createBackup
      summary: Create a backup of the records on the member that receives the request.
      requestBody:
        content:
          application/json: {schema: {type: object, properties: {reason: {type: string}}}}
      responses:
        "201":
          description: The backup.
          content:
            application/json: {schema: {$ref: "#/components/schemas/Backup"}}
        default: {$ref: "#/components/responses/error"}
  /api/v3/backups/restore:
    post:
      operationId: restoreBackup
      summary: >-
        Restore a backup into a new cluster. Its records are replaced on all members at once, users too, and every login
        ends. 409 for a cluster in use, 422 for a file that is damaged or from a later version.
      requestBody:
        description: The file itself, or a form (multipart/form-data) with the file as its only field.
        content:
          application/octet-stream: {schema: {type: string, format: binary}}
      responses:
        "200":
          description: What was restored.
          content:
            application/json: {schema: {$ref: "#/components/schemas/Restored"}}
        default: {$ref: "#/components/responses/error"}
  /api/v3/backups/restore/profiles:
    post:
      operationId: restoreProfiles
      summary: >-
        Create or replace single profiles from a backup in a running cluster, all or none. 404 for a profile that the backup
        lacks, 409 for a backup with a different migration state, 422 for a damaged backup.
      parameters:
        - {name: profile, in: query, required: true, description: the profiles to restore, schema: {type: array, items: {type: string}}}
        - {name: backup, in: query, description: "the name of a stored backup, instead of a body", schema: {type: string}}
        - {name: dry-run, in: query, description: only report what would change, schema: {type: boolean}}
        - {name: force, in: query, description: accept a backup whose migration state differs from the cluster's, schema: {type: boolean}}
        - {$ref: "#/components/parameters/confirm"}
      requestBody:
        description: The file itself, or a form (multipart/form-data) with the file as its only field.
        content:
          application/octet-stream: {schema: {type: string, format: binary}}
      responses:
        "200":
          description: What was changed, or would be.
          content:
            application/json: {schema: {$ref: "#/components/schemas/ProfileRestore"}}
        default: {$ref: "#/components/responses/error"}
  /api/v3/backups/restore/gaps:
    delete:
      operationId: dismissRestoreGaps
      summary: Stop naming, in the errors of info, what has been missing since a restore.
      responses:
        "200": {$ref: "#/components/responses/done"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/backups/schedule:
    get:
      operationId: getBackupSchedule
      summary: The backup schedule, its last successful backup and its next attempt. 404 if there is none.
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        "200":
          description: The schedule.
          content:
            application/json: {schema: {$ref: "#/components/schemas/BackupScheduleStatus"}}
        default: {$ref: "#/components/responses/error"}
    put:
      operationId: setBackupSchedule
      summary: Set or replace the backup schedule. The first backup is made at once. 422 for an invalid schedule.
      parameters: [{$ref: "#/components/parameters/confirm"}]
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/BackupSchedule"}}
      responses:
        "200":
          description: The schedule.
          content:
            application/json: {schema: {$ref: "#/components/schemas/BackupScheduleStatus"}}
        default: {$ref: "#/components/responses/error"}
    delete:
      operationId: deleteBackupSchedule
      summary: Remove the backup schedule. Its backups stay. 404 if there is none.
      parameters: [{$ref: "#/components/parameters/confirm"}]
      responses:
        "200": {$ref: "#/components/responses/done"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/backups/{name}:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      operationId: getBackup
      summary: The file of a backup, through any member.
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        "200":
          description: The file.
          content:
            application/octet-stream: {schema: {type: string, format: binary}}
        default: {$ref: "#/components/responses/error"}
    delete:
      operationId: deleteBackup
      summary: Remove a backup from all members that have it.
      responses:
        "200": {$ref: "#/components/responses/done"}
        default: {$ref: "#/components/responses/error"}
  /api/v0/jobs:
    get:
      operationId: listRegistryJobs
      summary: All jobs, as Docker Trusted Registry shows them.
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        "200":
          description: The jobs.
          content:
            application/json:
              schema: {type: object, properties: {jobs: {type: array, items: {$ref: "#/components/schemas/RegistryJob"}}}}
        default: {$ref: "#/components/responses/error"}
    post:
      operationId: createRegistryJob
      summary: Run an action as in Docker Trusted Registry; Basic authentication with a token as the password is accepted.
      requestBody: {$ref: "#/components/requestBodies/job"}
      responses:
        "202":
          description: The job.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/RegistryJob"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/upgrade/package:
    get:
      operationId: getUpgradePackage
      summary: The upgrade's package and its signers, from the member's own verified copy. 404 if nothing is staged, or the member has no copy.
      parameters: [{$ref: "#/components/parameters/consistent"}, {$ref: "#/components/parameters/upgrade"}]
      responses:
        "200":
          description: The package.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Package"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/upgrade/plan:
    get:
      operationId: getUpgradePlan
      summary: >-
        The upgrade path from the cluster version to another, with the rule and the reason for each hop. 400 for an invalid
        version, 404 when nothing is staged and no version is given, 422 when there is no path.
      parameters:
        - {$ref: "#/components/parameters/upgrade"}
        - {$ref: "#/components/parameters/consistent"}
        - {name: to, in: query, description: "the target version; default: the staged version", schema: {type: string}}
        - {name: known, in: query, description: "available versions, as in 3.1.3,3.2.2; each may include its package's rules, as in 3.6.0 from 2.9.5 skips 3.3 3.4", schema: {type: string}}
      responses:
        "200":
          description: The plan.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Plan"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/upgrade/check:
    get:
      operationId: getUpgradeCheck
      summary: The same as POST.
      parameters: [{$ref: "#/components/parameters/consistent"}, {$ref: "#/components/parameters/upgrade"}]
      responses:
        "200": {$ref: "#/components/responses/check"}
        default: {$ref: "#/components/responses/error"}
    post:
      operationId: checkUpgrade
      parameters: [{$ref: "#/components/parameters/upgrade"}]
      summary: >-
        Report what blocks a run with these options, without changing anything. Every member does a trial run of the staged binary: it reads a copy
        of the records and replays the commands since staging. The request waits for the trial runs. If the result is ok, the run is accepted.
      requestBody:
        content:
          application/json:
            schema: {$ref: "#/components/schemas/RunOptions"}
      responses:
        "200": {$ref: "#/components/responses/check"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/upgrade/verify:
    get:
      operationId: getVerification
      summary: The same as POST.
      parameters: [{$ref: "#/components/parameters/upgrade"}, {$ref: "#/components/parameters/consistent"}]
      responses:
        "200": {$ref: "#/components/responses/verify"}
        default: {$ref: "#/components/responses/error"}
    post:
      operationId: verifyMembers
      parameters: [{$ref: "#/components/parameters/upgrade"}]
      summary: >-
        Ask every member, including observers, for its version and health, and test a write and a read through each. Nothing is
        changed except the test record. 409 while an upgrade is in progress, since the upgrade runs these checks itself.
        With the name of a package, other packages' services and upgrades do not count.
      responses:
        "200": {$ref: "#/components/responses/verify"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/upgrade/complete:
    post:
      operationId: completeUpgrade
      parameters: [{$ref: "#/components/parameters/upgrade"}, {$ref: "#/components/parameters/confirm"}]
      summary: Complete the upgrade and raise the cluster version, even if excluded members have not been upgraded yet.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                without: {type: array, items: {type: string}, description: Names or ids of the members not to wait for.}
      responses:
        "200":
          description: The tracking profile; an empty object when the upgrade was deleted before.
          content:
            application/json:
              schema: {oneOf: [{$ref: "#/components/schemas/Profile"}, {type: object, maxProperties: 0}]}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/upgrade/pause:
    post:
      operationId: pauseUpgrade
      parameters: [{$ref: "#/components/parameters/upgrade"}, {$ref: "#/components/parameters/confirm"}]
      summary: Pause the upgrade after the current step; members that are already upgraded stay upgraded.
      responses:
        "202": {$ref: "#/components/responses/profile"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/upgrade/resume:
    post:
      operationId: resumeUpgrade
      parameters: [{$ref: "#/components/parameters/upgrade"}, {$ref: "#/components/parameters/confirm"}]
      summary: "Resume an upgrade that was paused or held."
      responses:
        "202": {$ref: "#/components/responses/profile"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/upgrade/rollback:
    post:
      operationId: rollBackUpgrade
      parameters:
        - {$ref: "#/components/parameters/upgrade"}
        - name: ignore
          in: query
          description: >-
            The risks that the caller accepts after an offline migration, separated by commas. With `writes`, its undo may
            drop the writes since the backup. With `backup`, it runs even without a copy of the data. With `data`, no undo
            runs, because the data was restored by hand.
          schema: {type: string, pattern: "^(writes|backup|data)(,(writes|backup|data))*$"}
        - name: to
          in: query
          description: >-
            An earlier release of the named service, also after the completion. Only code changes, and it is refused if the data
            may no longer fit, unless `ignore` is `data`. The body may then hold run options.
          schema: {type: string}
        - {$ref: "#/components/parameters/confirm"}
      summary: Roll back all members to the previous version until the upgrade is completed, or return a service to an earlier release.
      requestBody:
        content:
          application/json:
            schema: {$ref: "#/components/schemas/RunOptions"}
      responses:
        "202": {$ref: "#/components/responses/profile"}
        "204": {description: The hosts run the version in `to` already.}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/consensus/peers:
    get:
      operationId: listMembers
      summary: Every member.
      parameters:
        - {$ref: "#/components/parameters/consistent"}
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/offset"}
        - {$ref: "#/components/parameters/sort"}
        - {$ref: "#/components/parameters/reverse"}
        - {$ref: "#/components/parameters/slim"}
        - {$ref: "#/components/parameters/params"}
        - {$ref: "#/components/parameters/fields"}
      responses:
        "200":
          description: The members.
          content:
            application/json:
              schema: {type: array, items: {$ref: "#/components/schemas/Peer"}}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/consensus/leader:
    get:
      operationId: getLeader
      summary: The leader.
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        "200": {$ref: "#/components/responses/word"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/consensus/active:
    get:
      operationId: getActive
      summary: The leader, under Digital Rebar's name for it.
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        "200": {$ref: "#/components/responses/word"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/consensus/id:
    get:
      operationId: getMemberID
      summary: The member that receives the request.
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        "200": {$ref: "#/components/responses/word"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/consensus/state:
    get:
      operationId: getClusterState
      summary: The state of the cluster and of the member that answers, in Digital Rebar's names.
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        "200":
          description: The state.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/ClusterState"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/consensus/fullstate:
    get:
      operationId: getFullState
      summary: The state of the member that answers, and of every member.
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        "200":
          description: The state, with every member in Nodes.
          content:
            application/json:
              schema:
                allOf:
                  - $ref: "#/components/schemas/ClusterState"
                  - type: object
                    properties:
                      Nodes:
                        type: array
                        items:
                          allOf:
                            - $ref: "#/components/schemas/Peer"
                            - {type: object, properties: {LastArtifactCommitHandled: {type: integer, description: the same as Applied}}}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/consensus/introduction:
    get:
      operationId: getIntroduction
      summary: Always 403; a join token replaces Digital Rebar's introduction, without exposing private keys.
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/consensus/failOverSafe:
    post:
      operationId: checkFailOver
      summary: Whether another voter has caught up with the leader.
      parameters:
        - {name: waitFor, in: query, schema: {type: string}, description: "How long it may take to become so, 50ms to 5s."}
      responses:
        "200":
          description: True or false.
          content:
            application/json:
              schema: {type: boolean}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/consensus/safe-to-stop/{name}:
    get:
      operationId: checkSafeToStop
      summary: >-
        Whether a member, by name or id, can be stopped safely. It checks the health of the other voters, as an
        upgrade does before it restarts a member. 409 gives the reason, and what to wait for.
      parameters:
        - {name: name, in: path, required: true, schema: {type: string}}
        - {$ref: "#/components/parameters/consistent"}
      responses:
        "200":
          description: It may be stopped. Ask again before the next one.
          content:
            application/json:
              schema:
                type: object
                required: [member, voters, left, quorum, notes]
                properties:
                  member: {type: string}
                  voters: {type: integer, description: "number of voters, including this member if it is one"}
                  left: {type: integer, description: voters that are healthy without it}
                  quorum: {type: integer, description: number of voters required for a write}
                  notes: {type: array, items: {type: string}, description: "work that a stop would delay, such as a migration"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/keys:
    get:
      operationId: getTrustedKeys
      summary: The signing keys that the member trusts.
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        "200": {$ref: "#/components/responses/keys"}
        default: {$ref: "#/components/responses/error"}
    put:
      operationId: putTrustedKeys
      summary: Install the next list of trusted keys, which was made and signed with `theseus package keys`.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                list: {type: string, description: the text that was signed}
                signatures: {type: string, description: "its minisign signatures, concatenated"}
      responses:
        "200": {$ref: "#/components/responses/keys"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/services:
    get:
      operationId: listServices
      summary: The adopted and registered services, with the last probe of each host.
      parameters:
        - {$ref: "#/components/parameters/consistent"}
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/offset"}
        - {$ref: "#/components/parameters/sort"}
        - {$ref: "#/components/parameters/reverse"}
        - {$ref: "#/components/parameters/slim"}
        - {$ref: "#/components/parameters/params"}
        - {$ref: "#/components/parameters/fields"}
      responses:
        "200":
          description: The services by name.
          content:
            application/json:
              schema: {type: array, items: {$ref: "#/components/schemas/Service"}}
        default: {$ref: "#/components/responses/error"}
  /api/v3/services/{name}:
    parameters: [{name: name, in: path, required: true, schema: {type: string}}]
    get:
      operationId: getService
      summary: One service; 404 when no host has adopted or registered it.
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        "200":
          description: The service.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Service"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/services/{name}/restart:
    parameters: [{name: name, in: path, required: true, schema: {type: string}}]
    post:
      operationId: restartService
      summary: Restart a service on one host at a time, its leader last. Use the upgrade routes to follow and control it.
      requestBody:
        content:
          application/json:
            schema: {$ref: "#/components/schemas/RunOptions"}
      responses:
        "202": {$ref: "#/components/responses/profile"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/runs:
    get:
      operationId: listRuns
      summary: The open runs and those of the history, newest first.
      parameters:
        - {$ref: "#/components/parameters/consistent"}
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/offset"}
        - {$ref: "#/components/parameters/sort"}
        - {$ref: "#/components/parameters/reverse"}
        - {$ref: "#/components/parameters/slim"}
        - {$ref: "#/components/parameters/params"}
        - {$ref: "#/components/parameters/fields"}
      responses:
        "200":
          description: The runs.
          content:
            application/json:
              schema: {type: array, items: {$ref: "#/components/schemas/Run"}}
        default: {$ref: "#/components/responses/error"}
  /api/v3/runs/{id}:
    get:
      operationId: getRun
      summary: One entry of the list of runs.
      parameters: [{$ref: "#/components/parameters/run"}, {$ref: "#/components/parameters/consistent"}]
      responses:
        "200":
          description: The run.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Run"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/runs/{id}/status:
    get:
      operationId: getRunStatus
      summary: A run in the form of the tracking profile. Once it is in the history, it has the param `past`.
      parameters: [{$ref: "#/components/parameters/run"}, {$ref: "#/components/parameters/consistent"}]
      responses:
        "200": {$ref: "#/components/responses/profile"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/runs/{id}/pause:
    post:
      operationId: pauseRun
      summary: Pause a run after its current turns.
      parameters: [{$ref: "#/components/parameters/run"}, {$ref: "#/components/parameters/confirm"}]
      responses:
        "202": {$ref: "#/components/responses/profile"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/runs/{id}/resume:
    post:
      operationId: resumeRun
      summary: Resume a paused run, or repeat a failed one with its options. The body is for a repetition; a working run takes only `network`, `losses`, `undo`, `alerts` or `blackout` in `ignore`.
      parameters: [{$ref: "#/components/parameters/run"}, {$ref: "#/components/parameters/confirm"}]
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                exclude: {type: array, items: {type: string}, description: replaces the hosts that are left out}
                ignore: {type: array, items: {type: string}, description: further soft findings to accept}
      responses:
        "202": {$ref: "#/components/responses/profile"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/runs/{id}/approval:
    get:
      operationId: getApprovalList
      summary: The updates that an approval of a patch would cover.
      parameters: [{$ref: "#/components/parameters/run"}, {$ref: "#/components/parameters/consistent"}]
      responses:
        "200":
          description: The list.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/ApprovalList"}
        default: {$ref: "#/components/responses/error"}
    post:
      operationId: approveUpdates
      summary: Approve that list, for this run and the later ones of its schedule. 409 if it has changed.
      parameters: [{$ref: "#/components/parameters/run"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [digest]
              properties:
                digest: {type: string}
                now: {type: boolean, description: also waive the rest of their bake}
      responses:
        "200":
          description: The approved list.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/ApprovalList"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/runs/{id}/stop:
    post:
      operationId: stopRun
      summary: End a run; 202 if its current turns must end first. 409 for an upgrade that only awaits its completion.
      parameters: [{$ref: "#/components/parameters/run"}, {$ref: "#/components/parameters/confirm"}]
      responses:
        "200": {$ref: "#/components/responses/done"}
        "202": {$ref: "#/components/responses/done"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/labels:
    post:
      operationId: labelOwnHost
      summary: Set labels on the host of the member that answers. Root on that host needs no login for it.
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/Labels"}}
      responses:
        "200": {$ref: "#/components/responses/guarded"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/hosts/groups:
    get:
      operationId: listGroups
      summary: The voters and each cluster of a service, with their leaders and spare budgets, as of the hosts' last reports.
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        "200":
          description: The groups, the voters first.
          content:
            application/json:
              schema:
                type: array
                items:
                  allOf:
                    - $ref: "#/components/schemas/Group"
                    - type: object
                      required: [spare]
                      properties:
                        spare: {type: integer, description: how many more hosts the budget allows to be out; safe-to-stop may still object}
                        leaders: {type: array, items: {type: string}}
                        out: {type: object, additionalProperties: {type: string}, description: "why hosts count against the budget, by name"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/hosts/report:
    get:
      operationId: getHostReport
      summary: The hosts' pending updates and recorded changes. It asks every selected host.
      parameters:
        - {name: since, in: query, description: "a date in UTC, such as 2026-01-31, 2026-01 or 30d", schema: {type: string}}
        - {name: until, in: query, description: a date; the period ends with it, schema: {type: string}}
        - {name: "on", in: query, description: "only these hosts, as in the run option", schema: {type: string}}
        - {name: cve, in: query, description: report only on the fix of this id, schema: {type: string}}
        - {name: format, in: query, schema: {type: string, enum: [json, csv, html], default: json}}
        - {$ref: "#/components/parameters/consistent"}
      responses:
        "200":
          description: The report.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/HostReport"}
            text/csv:
              schema: {type: string}
            text/html:
              schema: {type: string}
        default: {$ref: "#/components/responses/error"}
  /api/v3/hosts/retention:
    get:
      operationId: getRetention
      summary: How long the hosts' history and the receipts are kept.
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        "200":
          description: The bounds, and the size.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/RetentionStatus"}
        default: {$ref: "#/components/responses/error"}
    put:
      operationId: setRetention
      summary: Set the retention, and drop the records beyond it at once. An absent value stays as it is.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                days: {type: integer, maximum: 3660}
                mib: {type: integer, maximum: 2048, description: at least 16}
      responses:
        "200":
          description: The bounds, and the size.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/RetentionStatus"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/hosts/status:
    get:
      operationId: getPatching
      summary: Whether the hosts are patched, what comes next, and whether a person is needed. It reads the records, and asks no host.
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        "200":
          description: Each member's name is in one of the first four lists.
          content:
            application/json:
              schema:
                type: object
                required: [summary, next, calls]
                properties:
                  confirm: {$ref: "#/components/schemas/ConfirmSet"}
                  current: {type: array, items: {type: string}}
                  behind: {type: array, items: {type: string}, description: "they lack updates, a restart or a reboot"}
                  unknown: {type: array, items: {type: string}}
                  not-enabled: {type: array, items: {type: string}}
                  scheduled: {type: array, items: {type: string}, description: the enabled hosts that a schedule covers}
                  security-since: {type: string, format: date-time, description: when the oldest waiting security update was first seen}
                  summary: {type: string}
                  next: {type: string}
                  windows:
                    type: array
                    description: the openings of the next six weeks, and at most eight for each schedule
                    items:
                      type: object
                      properties:
                        schedule: {type: string}
                        from: {type: string, format: date-time}
                        until: {type: string, format: date-time}
                        blackouts: {type: array, items: {type: string}, description: those that overlap it on a host of the schedule}
                  next-at: {type: string, format: date-time}
                  next-run: {type: string, description: the ID of the run whose present wait next describes}
                  calls:
                    type: array
                    description: why a person is needed, the most urgent first
                    items:
                      type: object
                      required: [key, cause, command, text]
                      properties:
                        key: {type: string, description: stays the same while the cause lasts}
                        cause: {type: string}
                        command: {type: string}
                        run: {type: string}
                        "on": {type: string, description: "the hosts on which to type the command, if that matters"}
                        text: {type: string, description: "the cause, the age of the oldest security update, and the command"}
                        summary: {type: string, description: the cause without the choices}
                        lead: {type: string, description: the text without the choices and the command}
                        schedule: {type: string, description: "the schedule whose options a command has, unless it is the default one"}
                        version: {type: string, description: "the update that a command names, as NAME[=VERSION]"}
                        undo: {type: string, description: "the run that a command undoes, which may differ from run"}
                        wait: {$ref: "#/components/schemas/PatchWait"}
                  waits: {type: array, items: {$ref: "#/components/schemas/PatchWait"}, description: "those that need nobody, or not yet"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/blackouts:
    get:
      operationId: listBlackouts
      summary: The times in which no turn begins.
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        "200":
          description: At most 64, in the order of their beginnings.
          content:
            application/json:
              schema: {type: array, items: {$ref: "#/components/schemas/BlackoutStatus"}}
        default: {$ref: "#/components/responses/error"}
  /api/v3/blackouts/{name}:
    put:
      operationId: setBlackout
      summary: Add or replace a blackout.
      parameters: [{name: name, in: path, required: true, schema: {type: string}}, {$ref: "#/components/parameters/confirm"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [until]
              properties:
                name: {type: string, description: as in the path}
                from: {type: string, description: "like until; by default now, unless it has begun"}
                until: {type: string, description: "RFC 3339, or DATE[ HH:MM][ ZONE], by default in UTC; a date includes its whole day"}
                "on": {type: string, example: env=production}
                reason: {type: string, maxLength: 200}
      responses:
        "200":
          description: The blackout.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/BlackoutStatus"}
        default: {$ref: "#/components/responses/error"}
    delete:
      operationId: removeBlackout
      summary: End or cancel a blackout.
      parameters: [{name: name, in: path, required: true, schema: {type: string}}, {$ref: "#/components/parameters/confirm"}]
      responses:
        "200": {$ref: "#/components/responses/guarded"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/alerts:
    get:
      operationId: listAlertSources
      summary: The sources of alerts with their last answers, and without their secrets.
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        "200":
          description: At most 8.
          content:
            application/json:
              schema: {type: array, items: {$ref: "#/components/schemas/AlertSourceStatus"}}
        default: {$ref: "#/components/responses/error"}
  /api/v3/alerts/{name}:
    put:
      operationId: setAlertSource
      summary: Add or replace a source of alerts. A query that Prometheus rejects is refused.
      parameters: [{name: name, in: path, required: true, schema: {type: string}}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [query]
              properties:
                name: {type: string, description: as in the path}
                query: {type: string, maxLength: 4096}
                "on": {type: string, example: env=production}
                url: {type: string, description: "of Prometheus, with any user and password; by default the present one"}
                ca: {type: string, description: "certificates in PEM, in place of the system's"}
                header: {type: string, description: "lines such as X-Scope-OrgID: shop; never returned"}
      responses:
        "200":
          description: The source with its first answer.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/AlertSourceStatus"}
        default: {$ref: "#/components/responses/error"}
    delete:
      operationId: removeAlertSource
      summary: Remove a source of alerts.
      parameters: [{name: name, in: path, required: true, schema: {type: string}}]
      responses:
        "200": {$ref: "#/components/responses/guarded"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/alerts/{name}/test:
    post:
      operationId: testAlertSource
      summary: Ask a source from every voter.
      parameters: [{name: name, in: path, required: true, schema: {type: string}}]
      responses:
        "200":
          description: One answer for each voter.
          content:
            application/json:
              schema: {type: array, items: {$ref: "#/components/schemas/AlertTest"}}
        default: {$ref: "#/components/responses/error"}
  /api/v3/hosts/updates:
    get:
      operationId: listHostUpdates
      summary: Each pending update, where it is, what it waits for, and when it arrives.
      parameters:
        - {$ref: "#/components/parameters/consistent"}
        - {name: package, in: query, schema: {type: string}, description: "a binary or source package; 404 if no host has it"}
      responses:
        "200":
          description: An update is listed once for each state in which hosts have it.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/HostUpdates"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/hosts/withheld:
    get:
      operationId: listWithheld
      summary: The versions that every patch leaves out.
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        "200":
          description: At most 1024 entries.
          content:
            application/json:
              schema: {type: array, items: {$ref: "#/components/schemas/Withheld"}}
        default: {$ref: "#/components/responses/error"}
    post:
      operationId: withhold
      summary: Keep a version out of every patch, also of those that have begun. 404 if no host has the package.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [package, reason]
              properties:
                package: {type: string, example: etcd-server}
                version: {type: string, description: "without it, all versions"}
                reason: {type: string, maxLength: 200}
      responses:
        "200":
          description: The entry.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Withheld"}
        default: {$ref: "#/components/responses/error"}
    delete:
      operationId: allow
      summary: Let later patches install a package again. 404 if it has no entry.
      parameters:
        - {name: package, in: query, schema: {type: string}, description: required without run}
        - {name: run, in: query, schema: {type: string}, description: "the id of a run, whose suspects are all allowed"}
        - {name: version, in: query, schema: {type: string}, description: "without it, all entries of the package"}
        - {$ref: "#/components/parameters/confirm"}
      responses:
        "200": {$ref: "#/components/responses/guarded"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/hosts/labels:
    post:
      operationId: labelHosts
      summary: Set and remove labels, on all of the named hosts or on none.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                hosts: {type: array, items: {type: string}, description: names or ids}
                set: {$ref: "#/components/schemas/Labels"}
                remove: {type: array, items: {type: string}, description: names of labels}
      responses:
        "200": {$ref: "#/components/responses/guarded"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/hosts/schedules:
    get:
      operationId: listPatchSchedules
      summary: All patch schedules.
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        "200":
          description: The schedules by name.
          content:
            application/json:
              schema: {type: array, items: {$ref: "#/components/schemas/PatchScheduleStatus"}}
        default: {$ref: "#/components/responses/error"}
  /api/v3/hosts:
    get:
      operationId: listHosts
      summary: The members' hosts, with their pending updates, restarts and reboots. It asks every host, which can take 20 seconds.
      parameters:
        - name: quick
          in: query
          description: answer within a second, with the last answer of a slow host or of more than 32 hosts, and without Installed and Fixes
          schema: {type: boolean}
        - {name: "on", in: query, description: "only these hosts, as in the run option", schema: {type: string}}
        - {$ref: "#/components/parameters/consistent"}
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/offset"}
        - {$ref: "#/components/parameters/sort"}
        - {$ref: "#/components/parameters/reverse"}
        - {$ref: "#/components/parameters/slim"}
        - {$ref: "#/components/parameters/params"}
        - {$ref: "#/components/parameters/fields"}
      responses:
        "200":
          description: The hosts by name.
          content:
            application/json:
              schema: {type: array, items: {$ref: "#/components/schemas/Host"}}
        default: {$ref: "#/components/responses/error"}
  /api/v3/hosts/patch:
    post:
      operationId: patchHosts
      summary: Install the distribution's updates on one host at a time. Use the upgrade routes to follow and control it.
      description: A dry run refreshes the hosts' package lists, and keeps no download. 409 during another run or a maintenance.
      parameters:
        - {name: security, in: query, description: true installs only security updates, schema: {type: boolean, default: false}}
        - name: only
          in: query
          description: installs only the update of this package, with what it needs; 422 if no host has it
          schema: {type: array, maxItems: 64, items: {type: string}}
        - {name: no-reboot, in: query, description: "true reboots no host, even if it needs that", schema: {type: boolean, default: false}}
        - name: restart-others
          in: query
          description: true also restarts the unregistered units that run replaced code
          schema: {type: boolean, default: false}
        - {name: offline, in: query, description: "true installs the debs of the staged package, and uses no repository", schema: {type: boolean, default: false}}
        - {$ref: "#/components/parameters/upgrade"}
        - {$ref: "#/components/parameters/dry-run"}
        - {$ref: "#/components/parameters/confirm"}
      requestBody:
        content:
          application/json:
            schema: {$ref: "#/components/schemas/RunOptions"}
      responses:
        "200": {$ref: "#/components/responses/hostPlan"}
        "202": {$ref: "#/components/responses/profile"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/hosts/undo:
    post:
      operationId: undoHosts
      summary: Reinstall the versions that each host had before its last patch, in the turns of a patch.
      description: Each host must have its undo on. 409 during another run or a maintenance.
      parameters:
        - name: run
          in: query
          description: >-
            The id of a patch. The undo ends it, takes it back on the hosts that it has reached, healthy or not, and withholds its
            suspects.
          schema: {type: string}
        - {name: no-reboot, in: query, description: as for a patch, schema: {type: boolean, default: false}}
        - {name: restart-others, in: query, description: as for a patch, schema: {type: boolean, default: false}}
        - {$ref: "#/components/parameters/dry-run"}
        - {$ref: "#/components/parameters/confirm"}
      requestBody:
        content:
          application/json:
            schema: {$ref: "#/components/schemas/RunOptions"}
      responses:
        "200": {$ref: "#/components/responses/hostPlan"}
        "202": {$ref: "#/components/responses/profile"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/hosts/reboot:
    post:
      operationId: rebootHosts
      summary: Reboot hosts. The response shows the new run, with the `id` for the routes of runs.
      description: 404 for an unknown host, 409 during another run or a maintenance.
      parameters:
        - name: host
          in: query
          description: the name or id of a host to reboot; without it, all
          schema: {type: array, items: {type: string}}
        - {name: if-needed, in: query, description: true reboots only the hosts that are known to need it, schema: {type: boolean, default: false}}
        - {$ref: "#/components/parameters/dry-run"}
        - {$ref: "#/components/parameters/confirm"}
      requestBody:
        content:
          application/json:
            schema: {$ref: "#/components/schemas/RunOptions"}
      responses:
        "200": {$ref: "#/components/responses/hostPlan"}
        "202": {$ref: "#/components/responses/profile"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/hosts/schedule:
    get:
      operationId: getPatchSchedule
      summary: The patch schedule, its last result and its next attempt. 404 if there is none.
      parameters:
        - {$ref: "#/components/parameters/consistent"}
        - {name: name, in: query, description: "its name; default: the one without", schema: {type: string}}
      responses:
        "200": {$ref: "#/components/responses/patchSchedule"}
        default: {$ref: "#/components/responses/error"}
    put:
      operationId: setPatchSchedule
      summary: Set or replace the patch schedule. If its window is open, a patch starts at once.
      parameters: [{$ref: "#/components/parameters/confirm"}]
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/PatchSchedule"}}
      responses:
        "200": {$ref: "#/components/responses/patchSchedule"}
        default: {$ref: "#/components/responses/error"}
    delete:
      operationId: deletePatchSchedule
      parameters: [{name: name, in: query, description: "its name, which must exist; default: the one without", schema: {type: string}}, {$ref: "#/components/parameters/confirm"}]
      summary: Remove the patch schedule, if there is one. A patch that it has started continues.
      responses:
        "200": {$ref: "#/components/responses/guarded"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/hosts/{name}/maintenance:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      operationId: getMaintenance
      summary: A host's maintenance. 404 if it has none.
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        "200": {$ref: "#/components/responses/maintenance"}
        default: {$ref: "#/components/responses/error"}
    put:
      operationId: enterMaintenance
      summary: Begin a host's maintenance, unless this user has begun it for the same reason. The host may go once Step is entered.
      description: 409 during a run, or a maintenance with another host, owner or reason.
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/MaintenanceRequest"}}
      responses:
        "200": {$ref: "#/components/responses/maintenance"}
        default: {$ref: "#/components/responses/error"}
    delete:
      operationId: exitMaintenance
      summary: Ask a host to end its maintenance, if it has one. The maintenance lasts until the host is healthy.
      parameters:
        - {name: withdraw, in: query, schema: {type: string}, description: "delete only the maintenance with this ID, and only while its Step is entering; otherwise 409"}
        - {$ref: "#/components/parameters/confirm"}
      responses:
        "200": {$ref: "#/components/responses/done"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/hosts/{name}/give-up:
    parameters: [{$ref: "#/components/parameters/name"}]
    post:
      operationId: giveUpHost
      summary: End a host's turn or maintenance without waiting for the host. A turn fails its run. 409 if it has neither.
      parameters: [{$ref: "#/components/parameters/confirm"}]
      responses:
        "200": {$ref: "#/components/responses/done"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/troubles:
    get:
      operationId: listTroubles
      summary: The announced, unresolved troubles outside of upgrades, oldest first.
      parameters:
        - {$ref: "#/components/parameters/consistent"}
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/offset"}
        - {$ref: "#/components/parameters/sort"}
        - {$ref: "#/components/parameters/reverse"}
        - {$ref: "#/components/parameters/slim"}
        - {$ref: "#/components/parameters/params"}
        - {$ref: "#/components/parameters/fields"}
      responses:
        "200":
          description: The troubles.
          content:
            application/json:
              schema: {type: array, items: {$ref: "#/components/schemas/Trouble"}}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/restart:
    post:
      operationId: restartMembers
      summary: >-
        Check every member's settings, then restart the members one at a time as a job. 422 if a check fails, 409 during an
        upgrade or another restart.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                ignore:
                  type: array
                  description: quorum accepts that a cluster of one or two voters pauses while a voter restarts
                  items: {type: string}
      responses:
        "201": {$ref: "#/components/responses/job"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/estate:
    get:
      operationId: exportSetup
      summary: The settings of the estate file, without secrets.
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        "200":
          description: The settings.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Setup"}
        default: {$ref: "#/components/responses/error"}
    put:
      operationId: applySetup
      summary: Check all settings, and then write those that differ.
      description: >-
        A mistake is answered 422, with the entry's section as Model and its name as Key. A body without a section is refused.
        Secrets, and changes of backups, receivers or alerts, need the role admin. The writes are not one transaction, and the
        request is safe to repeat.
      parameters:
        - {name: dry-run, in: query, description: only report what would change, schema: {type: boolean}}
        - {name: prune, in: query, description: "remove what is not listed, except versions that Theseus has withheld", schema: {type: boolean}}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/Setup"}
      responses:
        "200":
          description: The difference.
          content:
            application/json:
              schema:
                type: object
                required: [dry-run, changes, unlisted, warnings]
                properties:
                  dry-run: {type: boolean}
                  changes: {type: array, items: {$ref: "#/components/schemas/SetupChange"}, description: in the order of writing}
                  unlisted: {type: array, items: {$ref: "#/components/schemas/SetupChange"}, description: the removals that prune would add}
                  notes: {type: array, items: {type: string}, description: "for display, such as the windows that a new blackout covers, or what a bake relies on"}
                  warnings: {type: array, items: {type: string}}
        default: {$ref: "#/components/responses/error"}
  /api/v3/notifications:
    get:
      operationId: listNotificationReceivers
      summary: The receivers of notifications about upgrades and troubles, with their delivery status. Secrets are not shown.
      parameters:
        - {$ref: "#/components/parameters/consistent"}
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/offset"}
        - {$ref: "#/components/parameters/sort"}
        - {$ref: "#/components/parameters/reverse"}
        - {$ref: "#/components/parameters/slim"}
        - {$ref: "#/components/parameters/params"}
        - {$ref: "#/components/parameters/fields"}
      responses:
        "200":
          description: The receivers by name.
          content:
            application/json:
              schema:
                type: array
                items:
                  type: object
                  properties:
                    name: {type: string}
                    place: {type: string, description: "the scheme of its URL, and the host unless that is secret"}
                    events: {type: array, items: {$ref: "#/components/schemas/NotificationType"}, description: empty means all}
                    signed: {type: boolean}
                    waiting: {type: integer, description: messages that it has not received yet}
                    since: {type: string, format: date-time, description: creation time of the oldest waiting message}
                    attempts: {type: integer, description: attempts to send the oldest waiting message}
                    error: {type: string, description: "the error of the last attempt, or why the last message was dropped"}
                    given-up: {type: integer, description: undelivered messages among the last 200}
                    received: {type: string, format: date-time, description: when it received the last message}
        default: {$ref: "#/components/responses/error"}
  /api/v3/notifications/{name}:
    parameters: [{$ref: "#/components/parameters/name"}]
    put:
      operationId: putNotificationReceiver
      summary: Add or change a notification receiver.
      parameters: [{$ref: "#/components/parameters/confirm"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [url]
              properties:
                url: {type: string, description: "URL of a webhook (http or https), or of a service such as smtp or slack; see docs/monitoring.md"}
                secret: {type: string, description: "the key that signs webhook requests: whsec_ followed by base64. If omitted, the webhook keeps its key or gets a new one"}
                events: {type: array, items: {type: string}, description: message types; empty means all}
      responses:
        "200":
          description: The receiver.
          content:
            application/json:
              schema:
                type: object
                properties:
                  name: {type: string}
                  place: {type: string}
                  events: {type: array, items: {$ref: "#/components/schemas/NotificationType"}}
                  secret: {type: string, description: "the new key, if one was made: it is not shown again"}
        default: {$ref: "#/components/responses/error"}
    delete:
      operationId: deleteNotificationReceiver
      summary: Delete a receiver, with the messages that it has not received.
      responses:
        "200": {$ref: "#/components/responses/done"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/notifications/{name}/test:
    parameters: [{$ref: "#/components/parameters/name"}]
    post:
      operationId: testNotificationReceiver
      summary: Send a test message to a receiver from every member that can become leader.
      responses:
        "200":
          description: The result for each member.
          content:
            application/json:
              schema:
                type: array
                items:
                  type: object
                  properties:
                    member: {type: string}
                    error: {type: string, description: absent if the receiver accepted the message}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/consensus/ca:
    get:
      operationId: listCAs
      summary: The CAs that API clients need, the current one first.
      parameters:
        - {$ref: "#/components/parameters/consistent"}
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/offset"}
        - {$ref: "#/components/parameters/sort"}
        - {$ref: "#/components/parameters/reverse"}
        - {$ref: "#/components/parameters/slim"}
        - {$ref: "#/components/parameters/params"}
        - {$ref: "#/components/parameters/fields"}
      responses:
        "200":
          description: One, or two while one is being replaced.
          content:
            application/json:
              schema:
                type: array
                items:
                  type: object
                  properties:
                    Fingerprint: {type: string, description: the SHA-256 of the certificate}
                    State: {type: string, enum: [current, next], description: "current: it signs the certificates of the API; next: it does once the current one is retired"}
                    Since: {type: string, format: date-time}
                    Until: {type: string, format: date-time}
                    Pending: {type: array, items: {type: string}, description: members that have not adopted it yet}
                    Exposed: {type: boolean, description: "for the next CA: a removed voter has its key, so it must be replaced (`ca/rotate`)"}
                    Certificate: {type: string, description: PEM}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/consensus/ca/rotate:
    post:
      operationId: rotateCA
      summary: Create a new CA for the API. The current one signs until it is retired.
      responses:
        "200": {$ref: "#/components/responses/done"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/consensus/ca/retire:
    post:
      operationId: retireCA
      summary: Switch to the new CA and revoke all join tokens. Clients that do not trust the new CA can no longer connect.
      responses:
        "200": {$ref: "#/components/responses/done"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/consensus/tokens:
    get:
      operationId: listJoinTokens
      summary: The join tokens that have not expired, without their secrets.
      parameters:
        - {$ref: "#/components/parameters/consistent"}
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/offset"}
        - {$ref: "#/components/parameters/sort"}
        - {$ref: "#/components/parameters/reverse"}
        - {$ref: "#/components/parameters/slim"}
        - {$ref: "#/components/parameters/params"}
        - {$ref: "#/components/parameters/fields"}
      responses:
        "200":
          description: The tokens.
          content:
            application/json:
              schema:
                type: array
                items:
                  type: object
                  properties:
                    Name: {type: string, description: an identifier for the token; it cannot be used to join}
                    By: {type: string, description: the user who created it}
                    Expires: {type: string, format: date-time}
                    Uses: {type: integer, description: "how many members can join with it; 0: any number"}
                    Used: {type: integer, description: how many have used it}
        default: {$ref: "#/components/responses/error"}
    post:
      operationId: createJoinToken
      summary: Create a token that lets members join until it expires.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                ttl: {type: string, default: 1h}
                uses: {type: integer, default: 10, description: "how many members can join with it, 1 to 1000"}
      responses:
        "201":
          description: The token; it is shown once.
          content:
            application/json:
              schema:
                type: object
                properties:
                  Token: {type: string, description: "<ca sha256 hex>.<secret>"}
                  Expires: {type: string, format: date-time}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/consensus/tokens/{name}:
    delete:
      operationId: revokeJoinToken
      summary: Revoke a join token, also for joiners that enrolled with it and are not members yet.
      parameters:
        - {name: name, in: path, required: true, description: the name shown in the list of tokens, schema: {type: string}}
      responses:
        "200": {$ref: "#/components/responses/done"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/consensus/enroll:
    post:
      operationId: enrollMember
      summary: Enrol a joiner's key; the join token in the body authenticates the request.
      security: []
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/EnrolRequest"}
      responses:
        "200":
          description: The data that a joiner needs to connect to the members.
          content:
            application/json:
              schema:
                type: object
                properties:
                  CA: {type: string}
                  Certificate: {type: string}
                  ClusterID: {type: string}
                  Level: {type: integer, description: protocol level of the cluster}
                  Peers:
                    type: array
                    items:
                      type: object
                      properties:
                        ID: {type: string}
                        Raft: {type: string}
                        Key: {type: string, description: its public key}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/consensus/transfer:
    post:
      operationId: transferLeadership
      summary: Transfer leadership.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                to: {type: string, description: "id or name; empty: any"}
      responses:
        "202": {$ref: "#/components/responses/done"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/consensus/node/{id}/role:
    put:
      operationId: setMemberRole
      summary: Make a member a voter or an observer. 409 while a host is out, or if the new voters would have no quorum.
      parameters:
        - {name: id, in: path, required: true, description: id or name, schema: {type: string}}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [role]
              properties:
                role: {type: string, enum: [voter, observer]}
      responses:
        "200": {$ref: "#/components/responses/done"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/consensus/node/{id}:
    delete:
      operationId: removeMember
      summary: Remove a member from the cluster.
      parameters:
        - {name: id, in: path, required: true, description: id or name, schema: {type: string}}
      responses:
        "200": {$ref: "#/components/responses/guarded"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/objects:
    get:
      operationId: listTypes
      summary: The types of objects that can be listed.
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        "200":
          description: Their names.
          content:
            application/json:
              schema: {type: array, items: {type: string}}
        default: {$ref: "#/components/responses/error"}
  /api/v3/indexes:
    get:
      operationId: getIndexes
      summary: The fields by which each type can be filtered and sorted.
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        "200":
          description: Fields, by type and name.
          content:
            application/json:
              schema: {type: object, additionalProperties: {type: object, additionalProperties: {$ref: "#/components/schemas/Index"}}}
        default: {$ref: "#/components/responses/error"}
  /api/v3/indexes/{type}:
    parameters: [{name: type, in: path, required: true, schema: {type: string}}]
    get:
      operationId: getIndex
      summary: The fields by which one type can be filtered and sorted.
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        "200":
          description: Fields, by name.
          content:
            application/json:
              schema: {type: object, additionalProperties: {$ref: "#/components/schemas/Index"}}
        default: {$ref: "#/components/responses/error"}
  /api/v3/{type}:
    parameters: [{name: type, in: path, required: true, schema: {type: string}}]
    get:
      operationId: listObjects
      summary: An empty list for Digital Rebar types that Theseus does not have, such as machines; an empty object for prefs. 404 for any other type.
      parameters: [{$ref: "#/components/parameters/consistent"}, {$ref: "#/components/parameters/fields"}]
      responses:
        "200":
          description: An empty result.
          content:
            application/json:
              schema: {oneOf: [{type: array, maxItems: 0}, {type: object, maxProperties: 0}]}
        default: {$ref: "#/components/responses/error"}
  /api/v3/meta/profiles/{name}:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      operationId: getMeta
      summary: The Meta of a profile.
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        "200":
          description: Strings, by name.
          content:
            application/json:
              schema: {type: object, additionalProperties: {type: string}}
        default: {$ref: "#/components/responses/error"}
    patch:
      operationId: patchMeta
      summary: Patch the stored Meta, like PATCH of the profile.
      requestBody: {$ref: "#/components/requestBodies/patch"}
      responses:
        "200":
          description: The updated Meta.
          content:
            application/json:
              schema: {type: object, additionalProperties: {type: string}}
        default: {$ref: "#/components/responses/error"}
  /api/v3/profiles/{name}/actions:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      operationId: listProfileActions
      summary: The actions available for a profile.
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        "200":
          description: Always empty.
          content:
            application/json:
              schema: {type: array, maxItems: 0}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/actions:
    get:
      operationId: listActions
      summary: The actions that an operator can run as a job.
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        "200":
          description: The actions.
          content:
            application/json:
              schema: {type: array, items: {$ref: "#/components/schemas/Action"}}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/actions/{name}:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      operationId: getAction
      summary: One action.
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        "200":
          description: The action.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Action"}
        default: {$ref: "#/components/responses/error"}
    post:
      operationId: runAction
      summary: Run an action, like POST /api/v3/jobs.
      requestBody:
        description: no action takes parameters
        content:
          application/json:
            schema: {type: object, maxProperties: 0}
      responses:
        "201": {$ref: "#/components/responses/job"}
        "202": {$ref: "#/components/responses/job"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/cert:
    get:
      operationId: getCertificate
      summary: The certificate that this member presents to clients, with its chain. The private key never leaves the member.
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        "200":
          description: The chain.
          content:
            application/json:
              schema: 
                type: object
                properties:
                  Cert: {type: string, description: "PEM, in base64"}
                  Key: {type: string, maxLength: 0}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/active:
    post:
      operationId: becomeActive
      summary: Make this member the leader.
      responses:
        "200": {$ref: "#/components/responses/done"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/passive:
    post:
      operationId: becomePassive
      summary: Transfer leadership away, if this member is the leader. 409 if there is no other voter.
      responses:
        "200": {$ref: "#/components/responses/done"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/members/{name}/log:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      operationId: getMemberLog
      summary: The recent log of a member, by name or ID, through any member. For operators.
      description: It includes lines from before the member's last restart, masks secrets, and needs no leader.
      parameters:
        - {name: since, in: query, description: "Only lines from this time on.", schema: {type: string, format: date-time}}
        - {name: after, in: query, description: "Only lines after this cursor, the field next of an earlier response.", schema: {type: string}}
        - {name: level, in: query, description: "The lowest level.", schema: {type: string, enum: [debug, info, warn, error]}}
        - {name: limit, in: query, description: Only this number of the newest lines. A response also holds at most 1 MiB., schema: {type: integer, minimum: 1}}
      responses:
        "200":
          description: The lines, oldest first.
          content:
            application/json:
              schema:
                type: object
                required: [lines, omitted, next]
                properties:
                  lines:
                    type: array
                    items:
                      type: object
                      required: [time, member, level, message]
                      properties:
                        time: {type: string, format: date-time}
                        member: {type: string}
                        version: {type: string, description: "of the process that logged the line"}
                        level: {type: string, description: "debug, info, warn or error"}
                        message: {type: string}
                        fields:
                          type: array
                          items:
                            type: object
                            properties:
                              name: {type: string}
                              value: {type: string}
                  omitted: {type: integer, description: "older matching lines beyond the limit"}
                  next: {type: string, description: "cursor for the lines that follow"}
                  note: {type: string, description: "why lines may be missing"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/support-bundle:
    get:
      operationId: getSupportBundle
      summary: An archive with the cluster's state, and each member's settings and recent log, without secrets. For operators.
      description: It needs no leader. Its index.json names each part that is missing, and why.
      parameters:
        - {name: timeout, in: query, description: "Seconds to wait for the parts.", schema: {type: integer, minimum: 1, maximum: 600, default: 20}}
      responses:
        "200":
          description: The tar.gz file.
          content:
            application/octet-stream: {schema: {type: string, format: binary}}
        default: {$ref: "#/components/responses/error"}
  /api/v3/logs:
    get:
      operationId: getLog
      summary: The newest 1000 lines of the log of this member since its process started, the oldest first. For operators.
      responses:
        "200":
          description: The lines.
          content:
            application/json:
              schema: 
                type: array
                items:
                  type: object
                  properties:
                    Group: {type: integer}
                    Seq: {type: integer}
                    Time: {type: string, format: date-time}
                    Service: {type: string}
                    Principal: {type: string}
                    File: {type: string}
                    Line: {type: integer}
                    IgnorePublish: {type: boolean}
                    Level: {type: string, enum: [debug, info, warn, error]}
                    Message: {type: string}
                    Data: {type: array, items: {type: string}, description: alternating names and values}
        default: {$ref: "#/components/responses/error"}
