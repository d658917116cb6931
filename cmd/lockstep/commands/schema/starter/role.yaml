# yaml-language-server: $schema=./lockstep.schema.json
# What the web server may do once authentication is on. Everything else is refused.
role: web
group: app
call: [pay]
read: [{table: invoices}]
