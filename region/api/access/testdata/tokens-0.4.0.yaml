teams:
  - name: pay
    groups: [payments]
    grants:
      - {role: editor, jobs: [pay-*], tables: [pay-*], topics: [pay.*], targets: ["postgres:main/pay.*"]}
      - {role: reader, topics: [orders]}
  - name: dashboards
    grants: [{role: reader, jobs: [pay-totals]}]
    limits: {reads_per_second: 50, scans: 4, watchers: 100}
  - name: on-call
    groups: [sre]
    grants: [{role: operator, deployment: true}]
  - name: admins
    users: [ana@example.org]
    role: operator
tokens:
  - {name: pay-ci, teams: [pay], until: "2027-04-01T01:28:42Z", sha256: f89dde3693708afed5316dadd5b992e88959db2c04a335a1ebf1739934b7b27f}
  - {name: dashboards-ci, teams: [dashboards], until: "2027-04-01T01:28:42Z", sha256: 0b5474fdcd265325aa779f2af7cde9361ae3f06f7a144c4534baaca1327463e8}
  - {name: on-call-ci, teams: [on-call], until: "2027-04-01T01:28:42Z", sha256: 22d7d1ca074ea51a4c368f20d0d3b19907acdbc6d03f541114ddf22e568f0103}
  - {name: admins-ci, teams: [admins], until: "2027-04-01T01:28:42Z", sha256: 55e7611d41189204bcfb02974448dd6e8bd7ae16be3995011ad288e766555de3}
