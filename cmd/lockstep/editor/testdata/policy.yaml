policy: nightly
task: backup
groups: "true"
require: ["true"]
prefer: [{expr: node.disk_free, weight: 2}]
hold: 30s
margin: 1
priority: 1
count: 2
schedule: "0 3 * * *"
enabled: true
---
policy: apart
task: copy
spread: host
future_labels: [host]
