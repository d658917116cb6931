tables:
  authors:
    key: [id]
    columns:
      id: { type: int, sequence: true }
      name: { type: string }
      posts: { type: int, default: 0 }
    indexes:
      by_name: { columns: [name], unique: true }
  posts:
    key: [id]
    columns:
      id: { type: int, sequence: true }
      author: { type: int, references: authors }
      title: { type: string }
      written: { type: timestamp, default: tx.now }
