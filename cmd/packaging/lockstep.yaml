# Copy this to /etc/lockstep/lockstep.yaml, change names and addresses, and start the node
# with: systemctl enable --now lockstep. All settings: lockstep serve --help.
name: n1
data: /var/lib/lockstep
http: 10.0.0.1:7400
raft: 10.0.0.1:7500 # on a private network
# Create these with lockstep cert ca and lockstep cert node n1 --host 10.0.0.1, then install them:
#   install -m 640 -g lockstep ca.crt ca.crl n1.crt n1.key /etc/lockstep/
cacert: /etc/lockstep/ca.crt
cert: /etc/lockstep/n1.crt
key: /etc/lockstep/n1.key
# List all nodes, the same on each. They wait until you create the cluster, once, on one of them:
#   lockstep cluster init --data /var/lib/lockstep --server 10.0.0.1:7400 --cacert /etc/lockstep/ca.crt --out admin.token
join: [10.0.0.1:7500, 10.0.0.2:7500, 10.0.0.3:7500]
# The continuous backup needs a place that all nodes share, and that outlives them. For a folder
# on a file server in place of a bucket, give the service ReadWritePaths= with: systemctl edit lockstep.
backup:
  dir: s3://lockstep-backups/cluster
  endpoint: https://s3.example.org
  credentials: /etc/lockstep/s3.keys # in the form of ~/.aws/credentials
  cluster: continuous
# A node takes up to a quarter of the memory. Give it half if the machine is its own.
# memory: 8GiB
# For lockstep debug, from this machine only.
debug: 127.0.0.1:7600
