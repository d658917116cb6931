# Every key begins with the tenant, so tenants never collide, and each one's rows lie together.
tables:
  members:
    key: [tenant, user]
    columns: { tenant: { type: string }, user: { type: string } }
  notes:
    key: [tenant, written, id]
    columns:
      tenant: { type: string }
      written: { type: timestamp }
      id: { type: string }
      author: { type: string }
      text: { type: string }
procedures:
  add:
    params: { tenant: string, text: string }
    body: |
      require size(params.text) > 0 && size(params.text) <= 200 else bad_text
      insert notes {tenant: params.tenant, written: tx.now, id: tx.uuid(0), author: caller.user, text: params.text}
