// What generators_test.go tells each program. The group has schema.yaml and no rows.

function setting(name: string): string {
  const value = process.env[name];
  if (!value) throw new Error(`${name} is not set: run this program from generators_test.go`);
  return value;
}

export const baseUrl = setting("LOCKSTEP_SERVER");
export const token = setting("LOCKSTEP_TOKEN");
export const group = setting("LOCKSTEP_GROUP");
