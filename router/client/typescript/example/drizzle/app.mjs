// Drizzle on Lockstep. In the client's folder:
//   npm ci
//   lockstep dev --group blog --schema example/drizzle/schema.yaml
//   LOCKSTEP_SERVER=127.0.0.1:7400 node example/drizzle/app.mjs
import { eq, relations, sql } from "drizzle-orm";
import { integer, sqliteTable, text } from "drizzle-orm/sqlite-core";
import { Client } from "lockstep-client";
import { drizzle, timestamp } from "lockstep-client/drizzle";

// These describe the tables of schema.yaml. Drizzle sends null for an omitted column, so they repeat its defaults.
const authors = sqliteTable("authors", {
  id: integer().primaryKey(),
  name: text().notNull(),
  posts: integer().notNull().default(0),
});
const posts = sqliteTable("posts", {
  id: integer().primaryKey(),
  author: integer().notNull(),
  title: text().notNull(),
  written: timestamp().notNull().default(sql`current_timestamp`),
});
const writer = relations(posts, ({ one }) => ({
  writer: one(authors, { fields: [posts.author], references: [authors.id] }),
}));

const client = Client.fromEnvironment();
const db = drizzle(client.group("blog"), { schema: { authors, posts, writer } });

await db.insert(authors).values({ name: "Ann" }).onConflictDoNothing();
const ann = await db.select().from(authors).where(eq(authors.name, "Ann")).get();

// Both statements take effect, or neither does.
const [[post]] = await db.batch([
  db.insert(posts).values({ author: ann.id, title: "Hello" }).returning(),
  db
    .update(authors)
    .set({ posts: sql`${authors.posts} + 1` })
    .where(eq(authors.id, ann.id)),
]);

const found = await db.query.posts.findFirst({ where: eq(posts.id, post.id), with: { writer: true } });
console.log(`${found.title} is post ${found.writer.posts} of ${found.writer.name}`);
client.close();
