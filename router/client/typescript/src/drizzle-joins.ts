// Drizzle 0.45 takes the row of an outer join for missing if its first selected column is null. Version 1 looks at all.
import { Column, getTableName, is } from "drizzle-orm";

/** The members of a prepared query that map its rows. */
interface Prepared {
  fields?: { field: unknown }[];
  /** The builder sets it after the query is prepared. */
  joinsNotNullableMap?: Record<string, boolean>;
  mapGetResult(result: unknown, isFromBatch?: boolean): unknown;
  mapAllResult(result: unknown, isFromBatch?: boolean): unknown;
}

export interface Preparing {
  prepareQuery(...args: unknown[]): Prepared;
}

/** Makes the session's queries keep a joined row if any of its columns has a value. */
export function keepJoinedRows(session: Preparing): void {
  const { prepareQuery } = session;
  session.prepareQuery = function (...args) {
    const prepared = prepareQuery.apply(this, args);
    const { mapGetResult, mapAllResult } = prepared;
    const hasOuterJoin = () => Object.values(prepared.joinsNotNullableMap ?? {}).includes(false);

    function mapRow(row: unknown[] | undefined): unknown {
      const joinsNotNullableMap = { ...prepared.joinsNotNullableMap, ...presentTables(prepared, row) };
      return mapGetResult.call({ ...prepared, joinsNotNullableMap }, row);
    }

    prepared.mapGetResult = (result, isFromBatch) =>
      hasOuterJoin() ? mapRow(unwrapped(result, isFromBatch)) : mapGetResult.call(prepared, result, isFromBatch);
    prepared.mapAllResult = (result, isFromBatch) =>
      hasOuterJoin()
        ? unwrapped<unknown[][]>(result, isFromBatch).map(mapRow)
        : mapAllResult.call(prepared, result, isFromBatch);
    return prepared;
  };
}

const unwrapped = <T>(result: unknown, isFromBatch?: boolean) =>
  (isFromBatch ? (result as { rows: T }).rows : result) as T;

function presentTables({ fields = [] }: Prepared, row: unknown[] = []): Record<string, boolean> {
  const filled = fields.flatMap(({ field }, i) => (is(field, Column) && row[i] !== null ? [field] : []));
  return Object.fromEntries(filled.map((column) => [getTableName(column.table), true]));
}
