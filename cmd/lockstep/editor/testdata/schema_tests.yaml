schema:
  tables: {t: {key: [id], columns: {id: {type: int}}}}
  topics: {news: {}, dead: {}}
  procedures: {one: {return: 1}, fail: {steps: [{require: {expr: false, code: bad, message: "'no'"}}]}}
  schedules: {daily: {every: 1d, call: fail, over: t}}
language: 7
time: "2026-01-01T00:00:00Z"
seed: a
given: {t: [{id: 1}]}
tests:
  - name: all fields
    time: "2026-01-01T00:00:00Z"
    seed: b
    given: {t: []}
    transactions:
      - wait: 1d
        expect:
          timer_aborts: [{code: bad, step: "steps[0]", message: "no", id: "daily:3:1", call: fail, due: "2026-01-02T00:00:00Z", schedule: daily, key: [1]}]
          pending: [{id: "daily:3:1", call: fail, due: "2026-01-02T00:00:00Z", params: {id: 1}}]
      - {procedure: fail, caller: {user: ann, claims: {team: 1}, role: role.yaml}, expect: {status: aborted}}
      - {procedure: fail, id: a, after: 1s, caller: {name: ann, roles: [teller]}, expect: {status: aborted, code: bad, step: "steps[0]", message: "no"}}
      - {steps: [], return: 1, types: {n: int}, params: {n: 1}, expect: {result: 1, emitted: [], rows: {t: [{id: 1}]}}}
      - {body: return 1, expect: {result: 1}}
      - query: {body: return 1}
      - query: {procedure: one}
      - query: {steps: [], return: 1, types: {n: int}, params: {n: 1}}
      - assign: sweep
      - consumer: {topic: news, name: c, mode: shared, lease: 30s, attempts: 2, dead_letters: dead, filter: "true"}
      - append: {topic: news, value: 1, key: k, id: m, delay: 1s}
      - receive: {topic: news, consumer: c, max: 1}
    rows: {t: {has: [{id: 1}], lacks: [{id: 2}]}}
