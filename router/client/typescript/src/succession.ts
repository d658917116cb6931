/** When a running call may change from one Authorization header to another. */
export type Succession = "at once" | "after a refusal" | "never";

/**
 * A session shows whom it stands for. Other tokens don't, so a new one counts as the replacement of one that no longer
 * works. Only nodes check signatures, so this proves nothing about a token from a stranger.
 */
export function succession(held: string | undefined, offered: string | undefined): Succession {
  if (held === offered) return "at once";
  if (isAnonymous(held) || isAnonymous(offered)) return "never";
  const old = sessionOf(held);
  const next = sessionOf(offered);
  if (!old && !next) return "after a refusal";
  if (!old || !next || old.role !== next.role || old.user !== next.user) return "never";
  if (old.issuer === next.issuer) return "at once";
  // The application may have replaced its own token. A token with another name may be another tenant's.
  const sameName = old.issuerName !== "" && old.issuerName === next.issuerName;
  return sameName ? "after a refusal" : "never";
}

export const isAnonymous = (header = ""): boolean => /^(bearer)?$/i.test(header);

interface Session {
  issuer: string;
  /** A digest; empty before format 9. */
  issuerName: string;
  role: string;
  /** The name and the claims, still encoded. */
  user: string;
}

/** A user ends with three limits as varints. They don't change who it is. */
const limits = /([\x80-\xff]*[^\x80-\xff]){3}$/;

/** A session's payload is "KEY:ISSUER-NAME ISSUER/ROLE/EXPIRY/USER". */
function sessionOf(header = ""): Session | undefined {
  const payload = /^bearer +lockstep_session_([\w-]+)\./i.exec(header)?.[1];
  if (!payload) return undefined;
  const [head = "", id = ""] = decoded(payload).split(" ");
  const [, issuerName = ""] = head.split(":");
  const [issuer = "", role = "", , user = ""] = id.split("/");
  return { issuer, issuerName, role, user: decoded(user).replace(limits, "") };
}

function decoded(base64Url: string): string {
  try {
    return atob(base64Url.replaceAll("-", "+").replaceAll("_", "/"));
  } catch {
    return ""; // the nodes will refuse this token
  }
}
