# Copy this to /etc/lockstep/lockstep.yaml, change names and addresses, and start the node
# with: systemctl enable --now lockstep. All settings: lockstep serve --help.
name: n1
data: /var/lib/lockstep
http: 10.0.0.1:7400
raft: 10.0.0.1:7500 # on a private network
# Create these with lockstep cert ca and lockstep cert node n1 --host 10.0.0.1, then install them:
#   install -m 640 -g lockstep ca.crt n1.crt n1.key /etc/lockstep/
cacert: /etc/lockstep/ca.crt
cert: /etc/lockstep/n1.crt
key: /etc/lockstep/n1.key
# Set bootstrap on the first node of a cluster, and join on all others.
bootstrap: true
# join: [10.0.0.1:7500]
# The service can only write below /var/lib/lockstep; for another folder, give it
# ReadWritePaths= with: systemctl edit lockstep.
backup: {dir: /var/lib/lockstep/backups}
# A node takes up to a quarter of the memory. Give it half if the machine is its own.
# memory: 8GiB
# For lockstep debug, from this machine only.
debug: 127.0.0.1:7600
