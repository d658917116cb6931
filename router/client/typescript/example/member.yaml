# A user reads and adds the notes of a tenant as long as the table members says so.
role: member
group: team
users: true # a token with this role may issue sessions that name a user
lookups:
  membership: { table: members, key: [row.tenant, caller.user] }
read:
  - { table: notes, when: membership != null }
  - { table: members, when: row.user == caller.user }
call:
  - { procedure: add, rows: { notes: membership != null } }
