role: teller
group: bank
call: [open, {procedure: pay, when: "true", rows: {accounts: "true"}, writes: {accounts: "true"}}]
read: [rates, {table: accounts, when: "true"}, {topic: news}]
write: [{table: notes}]
emit: [log]
functions: [fee]
append: [news]
consume: [mail, {topic: news, consumer: desk}]
files: {read: [logs/], write: [notes/], when: member != null}
users: true
holds: true
lookups: {member: {table: members, key: [caller.user]}}
