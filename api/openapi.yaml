openapi: 3.1.0
info:
  title: Theseus
  version: "3"
  description: |
    Any member answers any request. Reads come from the member's own store; X-Theseus-Index says how new it is, and
    consistent=true makes a read linearizable. Writes are passed on to the leader, held for up to ten seconds while
    leadership moves, and answered when the answering member has applied them. HEAD is GET without the body. While an
    upgrade migrates data with nobody else writing, writes to profiles are answered 503 with Retry-After, and reads served.
    Lists, users, profiles and jobs have an ETag, and If-None-Match is answered 304. Answers of more than 1400 bytes are sent with gzip if
    Accept-Encoding has it.

    What a route does not support is refused with 400, and changes nothing: query parameters that are not described here, a
    body where none is (but {}), conditions on a write (If-Match and its like), Content-Encoding, and headers that name another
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
      description: true for an answer that is at least as new as everything the cluster had answered before
      schema: {type: boolean, default: false}
    upgrade:
      name: X-Theseus-Upgrade
      in: header
      description: the upgrade that the request is for, by the param `archive` of its status; 409 when another one is on record
      schema: {type: string, pattern: "^sha256:[0-9a-f]{64}$"}
    limit:
      name: limit
      in: query
      description: how many objects to answer at most
      schema: {type: integer, minimum: 0}
    offset:
      name: offset
      in: query
      description: how many objects to leave out at the beginning
      schema: {type: integer, minimum: 0}
    sort:
      name: sort
      in: query
      description: the field to sort by
      schema: {type: string}
    reverse:
      name: reverse
      in: query
      description: true for the opposite order
      schema: {type: boolean, default: false}
    slim:
      name: slim
      in: query
      description: what to leave empty, Params, Meta or both with a comma between; the objects have Partial true then
      schema: {type: string}
    params:
      name: params
      in: query
      description: the names of the params to answer, with commas between; all others are left out
      schema: {type: string}
    fields:
      name: fields
      in: query
      style: form
      explode: true
      description: >-
        Filters, all of which have to fit: FIELD=VALUE, or FIELD=OP(VALUE) with Eq, Ne, Lt, Lte, Gt, Gte, Re, In(a,b), Nin(a,b), Between(a,b)
        or Except(a,b). Any field with a text, a number, or true and false will do. Profiles are filtered by a param as well, with an operator: NAME=Eq(VALUE).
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
      description: the rest of the path; slashes belong to it
      schema: {type: string}
  responses:
    job:
      description: The job.
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Job"}
    check:
      description: What the trial run found, on every member.
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Check"}
    verify:
      description: What every member runs, and what is wrong.
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Verify"}
    error:
      description: What went wrong, and what to do. 503 carries Retry-After.
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Error"}
    done:
      description: Done.
      content:
        application/json:
          schema: {type: object}
    keys:
      description: The keys, and the list that they are from as it was signed.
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
      description: The bare value; null when there is none.
      content:
        application/json:
          schema: {}
    word:
      description: The id of a member.
      content:
        application/json:
          schema: {type: string}
    blob:
      description: What was uploaded.
      content:
        application/json:
          schema: {$ref: "#/components/schemas/BlobInfo"}
    health:
      description: The state in a word; with verbose, every condition.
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
        ID: {type: string, description: where it stands in the log}
        Time: {type: string}
        Type: {type: string, description: "profiles, members, jobs, users or transcript; any other of a posted event; reset for events that are not kept any more"}
        Action: {type: string, description: "create, update or delete; of a posted event any word"}
        Key: {type: string, description: the name or the id of the object}
        Principal: {type: string, description: "the user; empty: a member did it automatically"}
        Object: {description: "the object by now; null: it was deleted"}
    Index:
      type: object
      properties:
        Type: {type: string, enum: [string, boolean, integer]}
        Unique: {type: boolean}
        Unordered: {type: boolean}
        Regex: {type: boolean, description: Re works}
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
        number: {type: integer, description: "of the list; 0: there is none, and the keys are those of --trusted-key"}
        threshold: {type: integer, description: how many of the keys have to sign a package}
        keys: {type: array, items: {$ref: "#/components/schemas/TrustedKey"}}
        revoked: {type: array, items: {$ref: "#/components/schemas/TrustedKey"}}
        issue: {type: string, description: "why the member does not go by the lists of the cluster; empty: it does"}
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
        trusted: {type: boolean, description: "the member accepts the signatures; false only with --allow-unsigned, or after a key was taken out of the list"}
        keys: {type: array, items: {$ref: "#/components/schemas/TrustedKey"}, description: "those that signed it, of the keys that the member trusts"}
        notes: {type: string, description: "what its builder says to operators, in plain text; empty: nothing"}
        migrations:
          type: array
          description: those that this upgrade runs
          items:
            type: object
            properties:
              name: {type: string}
              phase: {$ref: "#/components/schemas/MigrationPhase"}
              undo: {type: boolean, description: it can move its data back for a rollback}
    TrustedKey:
      type: object
      properties:
        name: {type: string}
        key: {type: string, description: a public key of minisign}
    Job:
      type: object
      properties:
        id: {type: string}
        number: {type: integer, description: jobs are in this order}
        action: {type: string}
        state: {type: string, enum: [waiting, running, done, failed, canceled], description: failed waits for an operator}
        by: {type: string}
        reason: {type: string}
        made: {type: string}
        started: {type: string}
        ended: {type: string}
        epoch: {type: integer, description: goes up with every runner}
        runner: {type: string, description: the id of the member that has it}
        boot: {type: string}
        failures: {type: integer, description: attempts that failed since it was last triggered}
        attempts: {type: integer, description: attempts that failed in all}
        error: {type: string}
        done: {type: integer}
        total: {type: integer}
        checkpoint: {type: string, description: where the next attempt continues}
        log: {type: array, items: {type: string}}
        ignore-quorum: {type: boolean, description: a rolling restart may take out a voter that the quorum needs}
        migration:
          type: object
          description: only of a job that migrates data
          properties:
            upgrade: {type: string, description: its id}
            phase: {$ref: "#/components/schemas/MigrationPhase"}
            holds: {type: boolean, description: writes of others are refused while it is running}
            rate: {type: integer, description: "items a second at most; 0: no limit"}
            gentle: {type: boolean, description: it rests as long as it works}
            paused: {type: string, description: 'who has it paused; "": it continues'}
            paused-at: {type: string, description: when it was paused}
            began: {type: string, description: "of the present attempt, as from and told"}
            from: {type: integer, description: how much was done when it began}
            told: {type: string, description: when it last said how far it is}
    MigrationPhase: {type: string, enum: [expand, migrate, contract, task]}
    MigrationCount:
      type: object
      required: [done, total, percent, rate, eta]
      properties:
        done: {type: integer, description: items}
        total: {type: integer, description: "0: not known yet"}
        percent: {type: integer, minimum: 0, maximum: 100}
        rate: {type: number, description: "items a second in the present attempt; 0: not known"}
        eta: {type: integer, description: "seconds; -1: not known"}
    MigrationReport:
      description: How far the data of an upgrade is.
      allOf:
        - $ref: "#/components/schemas/MigrationCount"
        - type: object
          required: [version, mode, state, what, migrations]
          properties:
            version: {type: string, description: 'that the data is migrated for; "": there is no upgrade'}
            mode: {type: string, description: 'complete or background; "": there is no upgrade'}
            state: {type: string, enum: [none, waiting, running, paused, failed, done, completed]}
            what: {type: string, description: "the same in a sentence, with what to do"}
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
        Name: {type: string, description: needed where the path does not have it}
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
              Was: {description: "the param as it has to be; absent: there must be none"}
              Now: {description: "the param as it becomes; absent: it is removed"}
    Backup:
      type: object
      properties:
        name: {type: string}
        member: {type: string, description: "the id of a member that has the file"}
        copies: {type: array, items: {type: string}, description: "the names of all members that have it"}
        alone: {type: string, description: "of one just made, why no other member has a copy; left out when one has"}
        made: {type: string}
        by: {type: string}
        version: {type: string, description: cluster version}
        index: {type: integer}
        size: {type: integer}
        sha256: {type: string, description: of the file but for its last line}
        reason: {type: string}
    BackupSchedule:
      type: object
      description: Exactly one of every and at is needed.
      properties:
        every: {type: string, description: "an interval from 1s to 366d, such as 6h or 1d"}
        at: {type: string, description: "[DAYS ]HH:MM[ ZONE], such as 02:30 or Mon-Fri 02:30 Europe/Berlin; the default zone is UTC"}
        keep: {type: integer, minimum: 1, maximum: 1000, description: "how many scheduled backups are kept; default 7"}
    BackupScheduleStatus:
      type: object
      required: [keep, by, since, next]
      properties:
        every: {type: string}
        at: {type: string}
        keep: {type: integer}
        by: {type: string, description: the user who set it}
        since: {type: string, description: when every or at was last changed}
        next: {type: string, description: "the time of the next attempt; in the past while it is due"}
        last: {$ref: "#/components/schemas/Backup"}
        failure:
          type: object
          description: The failed attempts since the last good backup; absent if there are none.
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
        mismatch: {type: string, description: "why the backup may be of another migration state; if present, the restore needs force"}
        restored: {type: boolean, description: false after a dry run}
    Trouble:
      type: object
      required: [id, type, since, text]
      properties:
        id: {type: string, description: of the message that announced it}
        type: {$ref: "#/components/schemas/NotificationType"}
        service: {type: string}
        since: {type: string, description: when it was announced}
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
        header:
          type: object
          properties:
            format: {type: integer}
            product: {type: string, description: version of the program that wrote the backup}
            version: {type: string, description: cluster version}
            level: {type: integer, description: protocol level}
            cluster: {type: string, description: id of the cluster that it is of}
            made: {type: string}
            by: {type: string}
            reason: {type: string}
            index: {type: integer}
        records: {type: integer}
        profiles: {type: integer}
        users: {type: integer}
        sha256: {type: string}
        digest: {type: string, description: of the records alone}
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
        Code: {type: integer, description: the status}
    BlobInfo:
      type: object
      properties:
        Path: {type: string, description: "sha256:<hex>"}
        Size: {type: integer}
    Profile:
      type: object
      required: [Name]
      properties:
        Name: {type: string, description: "begins with a letter; letters, digits, - _ . and blanks"}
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
      description: "A profile as a client sends it: null is the same as nothing, and what the server says of a profile is ignored."
      properties:
        Name: {type: string, description: "begins with a letter; letters, digits, - _ . and blanks; needed where the path does not have it"}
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
        ha_id: {type: string, description: of the cluster}
        ha_enabled: {type: boolean, description: there are other members}
        ha_is_active: {type: boolean, description: it leads}
        ha_active_id: {type: string, description: "of the member that leads; empty: none is known"}
        ha_status: {type: string, enum: [Up, In-Sync, Connecting], description: "Up: it leads; Connecting: no member is known that does"}
        cluster_version: {type: string}
        features: {type: array, items: {type: string}}
        errors: {type: array, items: {type: string}, description: what keeps the member from its work or from an upgrade}
    ClusterState:
      type: object
      properties:
        LoadBalanced: {type: boolean}
        Enabled: {type: boolean, description: there are other members}
        ConsensusEnabled: {type: boolean}
        ConsensusJoin: {type: string, description: the URL of the member that leads}
        VirtAddr: {type: string}
        ServerHostname: {type: string}
        ActiveUri: {type: string, description: the URL of the member that leads}
        Token: {type: string, maxLength: 0}
        HaID: {type: string, description: of the cluster}
        Valid: {type: boolean}
        Roots: {type: array, maxItems: 0, description: no keys are given out}
        ConsensusID: {type: string}
        VirtInterface: {type: string}
        VirtInterfaceScript: {type: string}
        ConsensusAddr: {type: string}
        ApiUrl: {type: string}
        Passive: {type: boolean, description: it does not lead}
        Observer: {type: boolean}
    Finding:
      type: object
      required: [name, severity, what]
      properties:
        name: {type: string, description: stable; what --ignore takes of soft ones}
        severity: {type: string, enum: [hard, soft, advice], description: "soft: an operator may accept it; advice: it refuses nothing"}
        member: {type: string, description: "by name; absent: the cluster as a whole"}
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
        Offline: {type: boolean, description: "it does not answer, or answers that it cannot do its part"}
        Reason: {type: string, description: "why it cannot do its part, and what to do"}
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
        deadline: {type: string, default: 1h, description: for a member's whole turn}
        probation: {type: string, default: 10s, description: how long a new member must stay healthy}
        at: {type: string, format: date-time, description: "when to start, at most 30 days ahead; what passed less than a minute ago is now"}
        window: {type: string, example: "Mon-Fri 22:00-04:00 Europe/Berlin", description: "when members may be upgraded: [DAYS ]HH:MM[:SS]-HH:MM[:SS][ ZONE], several separated by ;"}
        exclude: {type: array, items: {type: string}, description: "names or ids of members to leave out; without it those that the run before left out, or the staging"}
        await: {type: string, default: 0s, description: how much longer members that are down may take to come to the checking}
        soak: {type: string, default: 30m, description: "how long the upgrade can still be rolled back when every member is done, before it completes automatically; 0 is at once; not with hold, nor with mode background"}
        hold: {type: boolean, description: completion waits for an operator}
        holdAfter: {type: integer, minimum: 0, description: "members through, then it pauses; 0 is never"}
        onFailure: {type: string, enum: [halt, rollback], default: halt}
        ignore: {type: array, items: {type: string}, description: "soft findings that are accepted, by name"}
        force: {type: boolean, description: a build that failed before is tried again}
        backup: {type: string, enum: [none], description: "left out, one is made before a minor or major upgrade"}
        mode: {type: string, enum: [complete, background], default: complete, description: "how data is migrated: as part of the upgrade, with nobody else writing meanwhile, or while the cluster serves"}
        throttle: {type: integer, minimum: 0, description: "items that migrations move in a second at most; 0: no limit"}
        stall: {type: string, default: 2m, description: "how long a migration may block other writes without progress, before it is paused"}
        healthWait: {type: string, example: 90s, description: "how long a new version of a service may take to become healthy; without it, the manifest's timeout"}
        maxUnavailable: {type: string, example: "10%", description: "lowers how many instances of a service may be down at once: a number or a percentage; without it, the manifest's max-unavailable"}
    Service:
      type: object
      properties:
        Name: {type: string}
        Version: {type: string, description: the lowest that a host runs}
        Members:
          type: array
          items:
            type: object
            properties:
              Name: {type: string}
              Version: {type: string}
              DebVersion: {type: string, example: 1.22.1-9+deb12u12, description: the version of the Debian package that its files come from}
              Image: {type: string, description: the digest of its tree}
              Healthy: {type: boolean, description: false too if the member does not answer}
              Leader: {type: boolean}
              Offline: {type: boolean, description: the member does not answer}
              Reason: {type: string, description: why it is not healthy}
              Issues: {type: array, items: {type: string}, description: "drift, and why the member cannot manage the service"}
    Plan:
      type: object
      required: [from, to, hops]
      properties:
        from: {type: string, description: "the version of the cluster, or the one that a completion that is due makes it"}
        to: {type: string}
        service: {type: string, description: the name of the package; left out for theseusd}
        from-label: {type: string, example: 3.4.23 (5d41402a), description: "for display, where a service's version does not say all: with its Debian revision, or in a patch with the start of its image"}
        to-label: {type: string, description: "the same for the new version"}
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
              known: {type: string, enum: [staged, named], description: where the version is known from; absent where it is not}
              backup: {type: boolean, description: a backup is made before it}
        warn: {type: array, items: {type: string}, description: what is recommended instead}
        first: {type: array, items: {type: string}, description: what has to be done before the first hop}
        steps:
          type: array
          description: what the first hop does, in its order, if it is started without options
          items:
            type: object
            required: [step, what]
            properties:
              step: {type: string, enum: [checking, rolling, verifying, migrating, soaking]}
              what: {type: string}
              takes: {type: string, example: 1m30s, description: "how long it is expected to take, by the upgrades before; absent where that is not known"}
    Check:
      type: object
      properties:
        version: {type: string, description: that was tried}
        archive: {type: string, description: "sha256:<hex>"}
        ok: {type: boolean}
        findings: {type: array, items: {$ref: "#/components/schemas/Finding"}, description: of the cluster as a whole}
        members:
          type: array
          description: by name
          items:
            type: object
            properties:
              id: {type: string}
              name: {type: string}
              findings: {type: array, items: {$ref: "#/components/schemas/Finding"}, description: "none: the new version can take over there"}
              replayed: {type: integer, description: commands since the staging that both versions made the same of}
              note: {type: string, description: 'why not more was tried, or ""'}
              took: {type: string, examples: [1.2s]}
    Verify:
      type: object
      properties:
        version: {type: string, description: that every member should run}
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
              applied: {type: integer, description: index of the log}
              wrote: {type: boolean, description: a write went through it}
              read: {type: boolean, description: "and was read through it, and through another"}
        findings:
          type: array
          description: "empty: no problems found. Their names are answers, version, image, record, capabilities, write, read and issue; for services also unhealthy, drift and leader."
          items: {$ref: "#/components/schemas/Finding"}
        notes: {type: array, items: {type: string}, description: "what is worth knowing, and no fault"}
        services:
          type: array
          description: "the adopted services, by name; left out when there are none"
          items:
            type: object
            properties:
              name: {type: string}
              version: {type: string, description: that every host should run}
              image: {type: string, description: of the package that brought it; empty when no upgrade did}
              hosts:
                type: array
                description: "those that answered, by name"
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
    Past:
      type: object
      properties:
        id: {type: string}
        service: {type: string, description: the name of the package; left out for theseusd}
        from: {type: string, description: version of the cluster when it was staged}
        to: {type: string}
        kind: {type: string, example: service-restart, description: "of the run: upgrade, service-upgrade or service-restart"}
        restart: {type: boolean, description: it is a rolling restart of the service}
        from-label: {type: string, example: 3.4.23 (5d41402a), description: "for display, where a service's version does not say all: with its Debian revision, or in a patch with the start of its image"}
        to-label: {type: string, description: "the same for the new version"}
        archive: {type: string, description: "sha256:<hex>"}
        status: {type: string, enum: [finished, failed]}
        outcome: {type: string, enum: [completed, soaking, held, rolled-back, stopped, failed]}
        asked-by: {type: string, description: "who asked for the rollback, or for the end; left out when nobody did"}
        final-state: {type: string}
        by: {type: string, description: who staged it}
        staged: {type: string, format: date-time}
        started: {type: string, format: date-time, description: when the run began}
        ended: {type: string, format: date-time, description: the end of its last run}
        took: {type: string, example: 1m2.5s, description: from started to ended}
        completed: {type: boolean}
    Line:
      type: object
      description: A line of a transcript, with how the cluster stood from then on.
      required: [at, kind, text]
      properties:
        at: {type: string, format: date-time}
        kind:
          type: string
          enum: [phase, step, hand-over, migration, note]
          description: "what it says: the upgrade is in another phase, a member is in another step, another member leads, something of a migration, or anything else"
        member: {type: string, description: name; absent when it is about the whole cluster}
        text: {type: string, description: "the line of `transcript` behind the time"}
        phase: {type: string, enum: [staged, checking, rolling, verifying, migrating, finished, reverting, failed], description: of the upgrade}
        step: {type: string, description: "of the member that the line is about. It holds until its next line with another, or until a run (phase `checking`) or a rollback (`reverting`) begins"}
        leader: {type: string, description: "name, by the hand-overs of the run; absent where they do not say: elections are not in the transcript"}
        took: {type: string, description: how long a hand-over took, example: 15ms}
        completed: {type: boolean, description: the line records the completion}
        service: {type: string, description: "of the member's step, in an upgrade of services"}
    PastUpgrade:
      allOf:
        - $ref: "#/components/schemas/Past"
        - type: object
          properties:
            runs: {type: integer}
            options:
              type: object
              description: of its last run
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
                  from: {type: string, description: version that it ran before}
                  runs: {type: string, description: version that it ran at the end; empty when that is not known}
                  from-deb: {type: string, description: "the Debian version for from, if a service has one"}
                  runs-deb: {type: string, description: the same for runs}
                  step: {type: string}
                  reason: {type: string}
                  attempts: {type: integer, description: in the direction that it went last in this run}
                  claimed: {type: string, description: when it last took its turn}
                  settled: {type: string, description: when that turn ended}
                  out: {type: string, example: 12.1s, description: "from claimed to settled, probation included"}
                  steps:
                    type: array
                    description: when it was in which step of this run
                    items:
                      type: object
                      required: [step, began]
                      properties:
                        step: {type: string}
                        began: {type: string, format: date-time}
                        ended: {type: string, format: date-time}
                        took: {type: string, example: 1.5s}
                  impact: {$ref: "#/components/schemas/Impact"}
    NotificationType: {type: string, enum: [upgrade.waiting, member.reverted, upgrade.failed, upgrade.rolled-back, upgrade.finished,
      member.down, member.up, service.unhealthy, service.healthy, service.drift, service.drift-over, backup.failed, backup.recovered]}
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
      description: what the upgrade did to clients of a member, as others saw it by requests through it; left out where there were none
      required: [out-of-service, longest-stall, probes, failed-probes]
      properties:
        out-of-service: {type: string, example: 312ms, description: "the longest wait for a new connection to be served; 0s for a member that had no turn and failed no probe"}
        longest-stall: {type: string, example: 340ms, description: the longest wait for a write or a consistent read}
        probes: {type: integer}
        failed-probes: {type: integer}
        series:
          type: array
          description: in the course of time; the earlier, the coarser
          items:
            type: object
            required: [at, slowest-ms, failed]
            properties:
              at: {type: string, format: date-time}
              slowest-ms: {type: integer, description: "the slowest answer from then on until the next of these, in milliseconds"}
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
        Observer: {type: boolean, description: it wants no vote}
        CSR: {type: string, description: PEM}
paths:
  /healthz:
    get:
      operationId: getHealth
      summary: The process answers.
      security: []
      responses:
        "200": {$ref: "#/components/responses/health"}
        default: {$ref: "#/components/responses/error"}
  /livez:
    get:
      operationId: getLiveness
      summary: The process answers, as /healthz.
      security: []
      responses:
        "200": {$ref: "#/components/responses/health"}
        default: {$ref: "#/components/responses/error"}
  /readyz:
    get:
      operationId: getReadiness
      summary: Whether this member should be sent requests.
      security: []
      parameters:
        - {name: verbose, in: query, description: names every condition, schema: {type: string}}
      responses:
        "200": {$ref: "#/components/responses/health"}
        default: {$ref: "#/components/responses/error"}
  /metrics:
    get:
      operationId: getMetrics
      summary: What this member measures, for Prometheus. With --metrics-public it needs no login.
      responses:
        "200":
          description: Prometheus' text format, version 0.0.4.
          content:
            text/plain: {schema: {type: string}}
        default: {$ref: "#/components/responses/error"}
  /upgradeprogress:
    get:
      operationId: getPublicProgress
      summary: How far the data of an upgrade is, in numbers, for everybody.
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
                      status: {type: string, enum: [none, staged, working, finished, failed], description: of the upgrade}
                      mode: {type: string}
                      state: {type: string, enum: [none, waiting, running, paused, failed, done, completed], description: of its data}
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
      summary: What the dashboard is made of.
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
      summary: The member that answers.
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
      summary: All users, by name. For admins, as all below that is not said to be for others.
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
            X-DRP-LIST-FILTER-COUNT: {description: how many are in the answer, schema: {type: integer}}
          content:
            application/json:
              schema: {type: array, items: {$ref: "#/components/schemas/User"}}
        default: {$ref: "#/components/responses/error"}
    post:
      operationId: createUser
      summary: Create a user, a viewer unless Roles says otherwise. Without a Password nobody can log in as that user yet.
      requestBody: {$ref: "#/components/requestBodies/user"}
      responses:
        "201": {$ref: "#/components/responses/user"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/users/{name}:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      operationId: getUser
      summary: One user. Who is no admin sees their own.
      description: "With If-None-Match and Prefer: wait=SECONDS as a profile."
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        "200": {$ref: "#/components/responses/user"}
        default: {$ref: "#/components/responses/error"}
    put:
      operationId: putUser
      summary: Give a user another role. 409 for the last admin with a password.
      requestBody: {$ref: "#/components/requestBodies/user"}
      responses:
        "200": {$ref: "#/components/responses/user"}
        default: {$ref: "#/components/responses/error"}
    patch:
      operationId: patchUser
      summary: The same for clients that send what differs. 409 if a test of the patch fails.
      requestBody: {$ref: "#/components/requestBodies/patch"}
      responses:
        "200": {$ref: "#/components/responses/user"}
        default: {$ref: "#/components/responses/error"}
    delete:
      operationId: deleteUser
      summary: Delete a user, with the user's tokens. 409 for the last admin with a password.
      responses:
        "200": {$ref: "#/components/responses/user"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/users/{name}/password:
    parameters: [{$ref: "#/components/parameters/name"}]
    put:
      operationId: changePassword
      summary: Change a password. All tokens of the user end. For admins, and for the user, logged in with the password.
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
      summary: The tokens of a user that are valid. For admins, and for the user, logged in with the password.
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
          description: The tokens, without their secrets. The first that expires is the first.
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
                    Parent: {type: string, description: the ID of the token that it was made with}
        default: {$ref: "#/components/responses/error"}
  /api/v3/users/{name}/tokens/{id}:
    parameters: [{$ref: "#/components/parameters/name"}, {$ref: "#/components/parameters/id"}]
    delete:
      operationId: revokeToken
      summary: Revoke a token, with those that were made with it. For admins, for the user, logged in with the password, and for whoever has the token. The id `current` is the token of the request.
      responses:
        "200": {$ref: "#/components/responses/done"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/users/{name}/token:
    get:
      operationId: createToken
      summary: Log in. The token is good on every member. One that is made with another token ends with it at the latest.
      parameters:
        - {$ref: "#/components/parameters/name"}
        - {name: ttl, in: query, description: seconds, schema: {type: integer, minimum: 1, maximum: 2592000, default: 28800}}
        - {name: role, in: query, description: what the token may do; not more than who asks, schema: {type: string, enum: [viewer, operator, admin]}}
      responses:
        "200":
          description: A token for the user who is logged in.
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
      summary: All profiles, in the order of the bytes of their names. With limit alone, or with limit and after, it is a page, without the tracking profile.
      parameters:
        - {$ref: "#/components/parameters/consistent"}
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/offset"}
        - {$ref: "#/components/parameters/sort"}
        - {$ref: "#/components/parameters/reverse"}
        - {$ref: "#/components/parameters/slim"}
        - {$ref: "#/components/parameters/params"}
        - {$ref: "#/components/parameters/fields"}
        - {name: after, in: query, description: "with limit and nothing else, the name behind which to begin", schema: {type: string}}
      responses:
        "200":
          description: The profiles.
          headers:
            X-DRP-LIST-FILTER-COUNT: {description: how many are in the answer, schema: {type: integer}}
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
        Change params of any profiles, all or none, if each is as it has to be. 404 when there is no such profile, 409
        when a param is not as Was says. The body may be 1 MiB at most.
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
      summary: Change a profile as it is on record. 409 if a test of the patch fails; nothing is changed then.
      requestBody: {$ref: "#/components/requestBodies/patch"}
      responses:
        "200": {$ref: "#/components/responses/profile"}
        default: {$ref: "#/components/responses/error"}
    delete:
      operationId: deleteProfile
      summary: Remove a profile; answers it as it was.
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
      summary: Change the params as they are on record, as PATCH of the profile does.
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
      summary: Remove a param; answers its value as it was.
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
      summary: How much of an upload was received, on the member that has most; 404 when no member has any.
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
        An upload that says its sha256 can be resumed through any member: ask with GET how much was received, and send the
        rest with Content-Range. A part that does not reach the end is answered 202 when it is on disk, one that does not
        begin where the upload ends 416 with the place to continue from (and a Range header).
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
      parameters: [{$ref: "#/components/parameters/upgrade"}]
      summary: Delete the upgrade; 202 while the current step ends first. One that has finished is completed first.
      responses:
        "200":
          description: Done.
          content:
            application/json:
              schema:
                type: object
                properties:
                  completed: {type: string, description: "version whose upgrade was completed by it, so that it cannot be rolled back any more"}
        "202": {$ref: "#/components/responses/done"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/upgrade/run:
    post:
      operationId: startUpgrade
      parameters: [{$ref: "#/components/parameters/upgrade"}]
      summary: >-
        Begin what is staged, or continue with what failed. While an upgrade works nothing new begins, and options other than its own are refused with 409.
      requestBody:
        content:
          application/json:
            schema: {$ref: "#/components/schemas/RunOptions"}
      responses:
        "202": {$ref: "#/components/responses/profile"}
        default: {$ref: "#/components/responses/error"}
    delete:
      operationId: cancelUpgrade
      parameters: [{$ref: "#/components/parameters/upgrade"}]
      summary: Cancel a start that was scheduled, or a rollback while it undoes data migrations; 404 when there is none, 409 when the upgrade or the rollback has started already.
      responses:
        "200": {$ref: "#/components/responses/done"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/upgrade/transcript:
    get:
      operationId: listLines
      summary: The transcript of the upgrade on record as data, the oldest line first; 404 when nothing is staged.
      description: It has the last 1000 lines. `reverse=true&limit=20` answers the newest 20, `member=n2&kind=step` the steps of one member.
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
  /api/v3/system/upgrade/history:
    get:
      operationId: listUpgrades
      summary: The last twenty runs of upgrades that have ended, the newest first.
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
        Its payload says who approved the upgrade, what each member ran before and after, and what clients noticed. The certificate in the protected header (x5c) is
        signed by the CA of the API. `theseus system upgrade receipt --file` verifies it without a member. 404 until it is made, some seconds after the end.
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        "200":
          description: The receipt.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/SignedReceipt"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/upgrade/status:
    get:
      operationId: getUpgradeStatus
      summary: The tracking profile; 404 when nothing is staged.
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        "200": {$ref: "#/components/responses/profile"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/upgrade/progress:
    get:
      operationId: getUpgradeProgress
      summary: How far the data of the upgrade is, and each of its migrations.
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        "200":
          description: How far it is.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/MigrationReport"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/upgrade/exec:
    post:
      operationId: upgradeMember
      summary: Ask the member that answers to upgrade itself; it does so when it is its turn.
      responses:
        "202": {$ref: "#/components/responses/done"}
        "204": {description: It runs the staged image already.}
        default: {$ref: "#/components/responses/error"}
  /api/v3/audit:
    get:
      operationId: listAudit
      summary: The audit trail, the newest act first.
      parameters:
        - {$ref: "#/components/parameters/consistent"}
        - name: limit
          in: query
          description: how many acts at most
          schema: {type: integer, minimum: 1, maximum: 1000, default: 100}
        - name: before
          in: query
          description: only acts before the one with this index
          schema: {type: integer, minimum: 1}
        - name: class
          in: query
          description: only acts of this class
          schema: {type: string, enum: [admin, upgrade, work, data, login, password, join, refused]}
      responses:
        "200":
          description: The acts.
          content:
            application/json:
              schema:
                type: array
                items:
                  type: object
                  properties:
                    index: {type: integer, description: of its entry in the log}
                    at: {type: string, format: date-time}
                    by: {type: string, description: "the user; no login: what was refused"}
                    from: {type: string, description: the address that the request came from}
                    through: {type: string, description: "the member that was asked, by name"}
                    what: {type: string, description: in words}
                    sum:
                      type: object
                      description: of requests that were refused, which have one line together
                      properties:
                        count: {type: integer}
                        first: {type: string, format: date-time}
                        last: {type: string, format: date-time}
                    class: {type: string, description: "the chain that it is in; each holds its last 10,000 acts"}
                    seq: {type: integer, description: "in its chain, from 1, without gaps"}
                    previous: {type: string, description: "the SHA-256, in hex, of the act before in its chain, as compact JSON"}
                    taken: {type: integer, description: the index at which an act from before there were chains was taken into one}
        default: {$ref: "#/components/responses/error"}
  /api/v3/features:
    get:
      operationId: listFeatures
      summary: What of this version may be used, and what is off until an upgrade is completed, and why.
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
        Have an action done. A job of it that waits for an operator is tried again where it stopped (202), else a new one is
        made (201). 409 while one is running, 422 for an action that there is not.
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
      description: "With If-None-Match and Prefer: wait=SECONDS as a profile."
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        "200": {$ref: "#/components/responses/job"}
        default: {$ref: "#/components/responses/error"}
    delete:
      operationId: cancelJob
      summary: Cancel a job for good. What it did stays done. 409 when it is over.
      responses:
        "200": {$ref: "#/components/responses/job"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/events:
    get:
      operationId: followEvents
      summary: What becomes of profiles, members, jobs, users and the upgrade, as server-sent events.
      description: |
        Each event has the index of its entry in the log as its id. A client that comes again, to any member, with the last id that it has seen misses nothing and gets nothing
        twice. A block with an id and no data only says how far the client is. An event of the type reset says that older events are not kept any more, and what to read again. The stream ends when the
        member restarts or the login ends. Each event is sent to those who may read its object; users are for admins.
      security: [{password: []}, {token: []}, {query: []}]
      parameters:
        - name: Last-Event-ID
          in: header
          description: the id of the last event that was seen, as browsers send it; it counts more than after
          schema: {type: string}
        - name: after
          in: query
          description: the same for other clients; or what X-Theseus-Index said when an object was read. Without it, events come from now on.
          schema: {type: string}
        - name: filter
          in: query
          description: TYPE.ACTION.KEY, each of them * or a list with commas; with .FIELD=VALUE behind it only if the object has that, as in the filters of lists
          schema: {type: string, default: "*.*.*"}
        - name: once
          in: query
          description: true ends with the newest event and does not wait for more
          schema: {type: boolean, default: false}
      responses:
        "200":
          description: One event after the other; the data of each is an Event.
          content:
            text/event-stream: {schema: {type: string}}
        default: {$ref: "#/components/responses/error"}
    post:
      operationId: postEvent
      summary: Tell those who follow of an event of your own. 422 for a type that the cluster has itself.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/Event"}
      responses:
        "204": {description: It is in the log. Time and Principal are those of the request.}
        default: {$ref: "#/components/responses/error"}
  /api/v3/ws:
    get:
      operationId: openWebsocket
      summary: The same events over a websocket, as Digital Rebar's clients expect it.
      description: |
        The client sends "register FILTER" and "deregister FILTER" as text, with a filter as that of /api/v3/events. Each is answered by an event of the type websocket, whose Action is the word and whose Key is the filter. Events come from
        then on. The member closes the connection when it restarts (1012), or when it does not understand a message or the login ends (1008).
      security: [{password: []}, {token: []}, {query: []}]
      responses:
        "101": {description: What follows are messages of text; each has an Event.}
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
          description: true continues with the lines that come, until the job ends or waits for an operator, or the member restarts
          schema: {type: boolean, default: false}
      responses:
        "200":
          description: A line each, with its time.
          content:
            text/plain: {schema: {type: string}}
        default: {$ref: "#/components/responses/error"}
  /api/v3/jobs/{id}/pause:
    parameters: [{$ref: "#/components/parameters/id"}]
    post:
      operationId: pauseJob
      summary: Have the migration of a job rest, after the current step. 409 for a job that migrates nothing or is over.
      responses:
        "200": {$ref: "#/components/responses/job"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/jobs/{id}/resume:
    parameters: [{$ref: "#/components/parameters/id"}]
    post:
      operationId: resumeJob
      summary: Have a migration continue that was paused.
      responses:
        "200": {$ref: "#/components/responses/job"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/jobs/{id}/pace:
    parameters: [{$ref: "#/components/parameters/id"}]
    post:
      operationId: paceJob
      summary: Say how fast a migration may go, from now on.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [rate]
              properties:
                rate: {type: integer, minimum: 0, description: "items a second at most; 0: no limit"}
      responses:
        "200": {$ref: "#/components/responses/job"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/backups:
    get:
      operationId: listBackups
      summary: The backups on all members, the newest first. Members whose backups are missing are in silent, and in errors with the cause if they are up. 409 if no member can list.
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
      summary: Make a backup of the records on the member that answers.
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
        ends. 409 for a cluster in use, 422 for a file that is damaged or of a later version.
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
        lacks, 409 for a backup of another migration state or below protocol level 7, 422 for a damaged backup.
      parameters:
        - {name: profile, in: query, required: true, description: the profiles to restore, schema: {type: array, items: {type: string}}}
        - {name: backup, in: query, description: "the name of a stored backup, in the place of a body", schema: {type: string}}
        - {name: dry-run, in: query, description: only report what would change, schema: {type: boolean}}
        - {name: force, in: query, description: accept a backup of another migration state, schema: {type: boolean}}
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
  /api/v3/backups/schedule:
    get:
      operationId: getBackupSchedule
      summary: The backup schedule, its last good backup and its next attempt. 404 if there is none.
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        "200":
          description: The schedule.
          content:
            application/json: {schema: {$ref: "#/components/schemas/BackupScheduleStatus"}}
        default: {$ref: "#/components/responses/error"}
    put:
      operationId: setBackupSchedule
      summary: Set or replace the backup schedule. The first backup is made at once. 422 for an invalid schedule, 409 below protocol level 7.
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
      summary: Docker Trusted Registry's way to have an action done; Basic with a token in the place of the password will do.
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
      summary: What the package of the upgrade is, and who has signed it, as the member has verified its own copy. 404 if nothing is staged, or the member has no copy.
      parameters: [{$ref: "#/components/parameters/consistent"}]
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
        The upgrades that lead from the version of the cluster to another, with the rule and the reason of each. 400 for what is
        no version, 404 when nothing is staged and no version is asked for, 422 when no way leads there.
      parameters:
        - {$ref: "#/components/parameters/consistent"}
        - {name: to, in: query, description: the target version; without it the one that is staged, schema: {type: string}}
        - {name: known, in: query, description: "versions that there are packages of, as in 3.1.3,3.2.2; one may say what its package asks for, as in 3.6.0 from 2.9.5 skips 3.3 3.4", schema: {type: string}}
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
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        "200": {$ref: "#/components/responses/check"}
        default: {$ref: "#/components/responses/error"}
    post:
      operationId: checkUpgrade
      summary: >-
        Report what blocks a run with these options, and change nothing. Every member tries out what is staged: it reads a copy
        of the records and replays the commands since the staging. It takes as long as that does. If it is ok, the run is accepted.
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
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        "200": {$ref: "#/components/responses/verify"}
        default: {$ref: "#/components/responses/error"}
    post:
      operationId: verifyMembers
      summary: >-
        Ask every member, observers too, what it runs and whether it is healthy, and write and read through each. Nothing is
        changed but the record that is written for that. 409 while an upgrade is in progress, which does so itself.
      responses:
        "200": {$ref: "#/components/responses/verify"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/upgrade/complete:
    post:
      operationId: completeUpgrade
      parameters: [{$ref: "#/components/parameters/upgrade"}]
      summary: Move the cluster version although members that were left out have not followed yet.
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
      parameters: [{$ref: "#/components/parameters/upgrade"}]
      summary: "Pause the upgrade after the current step, members that are done stay so."
      responses:
        "202": {$ref: "#/components/responses/profile"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/upgrade/resume:
    post:
      operationId: resumeUpgrade
      parameters: [{$ref: "#/components/parameters/upgrade"}]
      summary: "Resume an upgrade that was paused or held."
      responses:
        "202": {$ref: "#/components/responses/profile"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/upgrade/rollback:
    post:
      operationId: rollBackUpgrade
      parameters: [{$ref: "#/components/parameters/upgrade"}]
      summary: "Take the whole rollout back to the version before, until it is completed."
      responses:
        "202": {$ref: "#/components/responses/profile"}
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
      summary: The member that leads.
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        "200": {$ref: "#/components/responses/word"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/consensus/active:
    get:
      operationId: getActive
      summary: The member that leads, by Digital Rebar's name for it.
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        "200": {$ref: "#/components/responses/word"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/consensus/id:
    get:
      operationId: getMemberID
      summary: The member that answers.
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
      summary: Always 403; a join token does what Digital Rebar's introduction does, without private keys.
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/consensus/failOverSafe:
    post:
      operationId: checkFailOver
      summary: Whether another voter has all that the leader has.
      parameters:
        - {name: waitFor, in: query, schema: {type: string}, description: "How long it may take to become so, 50ms to 5s."}
      responses:
        "200":
          description: Whether it is so.
          content:
            application/json:
              schema: {type: boolean}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/consensus/safe-to-stop/{name}:
    get:
      operationId: checkSafeToStop
      summary: >-
        Whether a member, by name or id, may be stopped for a while: the other voters are asked whether they are healthy, as an
        upgrade asks them before it restarts a member. 409 says why not, and what to wait for.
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
                  voters: {type: integer, description: "of the cluster, this member too if it is one"}
                  left: {type: integer, description: voters that are healthy without it}
                  quorum: {type: integer, description: voters that it takes to write}
                  notes: {type: array, items: {type: string}, description: "what a stop sets back, such as a migration"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/keys:
    get:
      operationId: getTrustedKeys
      summary: The keys that the member accepts packages by.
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
                signatures: {type: string, description: "those of minisign over it, one after the other"}
      responses:
        "200": {$ref: "#/components/responses/keys"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/services:
    get:
      operationId: listServices
      summary: The adopted services, with the last probe of each host.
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
      summary: One adopted service; 404 when no host has adopted it.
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
      summary: Restart a service on one host at a time, its leader last. The routes of an upgrade show and steer it.
      requestBody:
        content:
          application/json:
            schema: {$ref: "#/components/schemas/RunOptions"}
      responses:
        "202": {$ref: "#/components/responses/profile"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/troubles:
    get:
      operationId: listTroubles
      summary: The troubles outside of upgrades that were announced and are not over, oldest first.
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
  /api/v3/notifications:
    get:
      operationId: listNotificationReceivers
      summary: Who receives messages about upgrades and troubles, and how these get there. Secrets are not shown.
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
                    place: {type: string, description: "the scheme of its URL and, where that is no secret, the host"}
                    events: {type: array, items: {$ref: "#/components/schemas/NotificationType"}, description: empty is all}
                    signed: {type: boolean}
                    waiting: {type: integer, description: messages that it has not received yet}
                    since: {type: string, format: date-time, description: when the oldest of them was made}
                    attempts: {type: integer, description: to send that one}
                    error: {type: string, description: "of the last attempt, or why the last message was given up"}
                    given-up: {type: integer, description: "messages that it did not get, of the last 200"}
                    received: {type: string, format: date-time, description: when it received the last message}
        default: {$ref: "#/components/responses/error"}
  /api/v3/notifications/{name}:
    parameters: [{$ref: "#/components/parameters/name"}]
    put:
      operationId: putNotificationReceiver
      summary: Set who receives messages about upgrades.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [url]
              properties:
                url: {type: string, description: "of a webhook (http or https), or of a service such as smtp or slack; see docs/monitoring.md"}
                secret: {type: string, description: "the key that signs what a webhook gets: whsec_ and base64. Without it the webhook keeps the one that it has, or gets a new one"}
                events: {type: array, items: {type: string}, description: "types of messages; none is all"}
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
      summary: Have every member that may lead send a test message to a receiver.
      responses:
        "200":
          description: How it went, by member.
          content:
            application/json:
              schema:
                type: array
                items:
                  type: object
                  properties:
                    member: {type: string}
                    error: {type: string, description: missing if the receiver has taken the message}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/consensus/ca:
    get:
      operationId: listCAs
      summary: The CAs that clients of the API need, the one that signs first.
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
                    Pending: {type: array, items: {type: string}, description: members that are yet to take it}
                    Exposed: {type: boolean, description: "of the next one: a voter was removed that has its key, so it has to be replaced (`ca/rotate`)"}
                    Certificate: {type: string, description: PEM}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/consensus/ca/rotate:
    post:
      operationId: rotateCA
      summary: Make a new CA for the API. The current one signs until it is retired.
      responses:
        "200": {$ref: "#/components/responses/done"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/consensus/ca/retire:
    post:
      operationId: retireCA
      summary: Have the new CA sign from now on, and revoke all join tokens. Clients that do not know it refuse the API.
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
                    Name: {type: string, description: "what to call it; nobody can join with it"}
                    By: {type: string, description: who made it}
                    Expires: {type: string, format: date-time}
                    Uses: {type: integer, description: "how many members can join with it; 0: any number"}
                    Used: {type: integer, description: how many have used it}
        default: {$ref: "#/components/responses/error"}
    post:
      operationId: createJoinToken
      summary: Make a token that lets members join until it expires.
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
      summary: Revoke a join token, also for whom it has enrolled and who is no member yet.
      parameters:
        - {name: name, in: path, required: true, description: as the list has it, schema: {type: string}}
      responses:
        "200": {$ref: "#/components/responses/done"}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/consensus/enroll:
    post:
      operationId: enrollMember
      summary: Put a joiner's key on record; the join token in the body is the login.
      security: []
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/EnrolRequest"}
      responses:
        "200":
          description: What a joiner needs to speak to the members.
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
      summary: Hand leadership over.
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
  /api/v3/system/consensus/node/{id}:
    delete:
      operationId: removeMember
      summary: Remove a member from the cluster.
      parameters:
        - {name: id, in: path, required: true, description: id or name, schema: {type: string}}
      responses:
        "200": {$ref: "#/components/responses/done"}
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
      summary: By which fields each type can be filtered and sorted.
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
      summary: The same of one type.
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
      summary: The objects of a type that Digital Rebar has and Theseus has none of, such as machines; an empty object for prefs. 404 for any other type.
      parameters: [{$ref: "#/components/parameters/consistent"}, {$ref: "#/components/parameters/fields"}]
      responses:
        "200":
          description: None.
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
          description: Texts, by name.
          content:
            application/json:
              schema: {type: object, additionalProperties: {type: string}}
        default: {$ref: "#/components/responses/error"}
    patch:
      operationId: patchMeta
      summary: Change it as it is on record, as PATCH of the profile does.
      requestBody: {$ref: "#/components/requestBodies/patch"}
      responses:
        "200":
          description: What became of it.
          content:
            application/json:
              schema: {type: object, additionalProperties: {type: string}}
        default: {$ref: "#/components/responses/error"}
  /api/v3/profiles/{name}/actions:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      operationId: listProfileActions
      summary: What can be run for a profile.
      parameters: [{$ref: "#/components/parameters/consistent"}]
      responses:
        "200":
          description: There is nothing.
          content:
            application/json:
              schema: {type: array, maxItems: 0}
        default: {$ref: "#/components/responses/error"}
  /api/v3/system/actions:
    get:
      operationId: listActions
      summary: What an operator can have the cluster run once, as a job.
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
      summary: One of them.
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
      summary: Run it, as POST /api/v3/jobs does.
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
      summary: The certificate that this member shows to clients, with its chain. The private key leaves no member.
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
      summary: Have another member lead, if this one does. 409 where there is no other voter.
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
        - {name: limit, in: query, description: "Only so many of the newest lines. A response also holds at most 1 MiB.", schema: {type: integer, minimum: 1}}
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
                    Data: {type: array, items: {type: string}, description: "names and values, in turns"}
        default: {$ref: "#/components/responses/error"}
