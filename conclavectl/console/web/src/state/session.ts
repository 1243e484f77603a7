import type { Session } from "../api/types";
import { discardAllDrafts } from "./drafts";
import { Store, useStore } from "./store";

/** Null until the backend has responded. */
export const session = new Store<Session | null>(null);
export const loginNeeded = new Store(false);

export function startSession(next: Session): void {
  // Drafts contain values that the next user may not be allowed to read.
  if (session.value?.user && next.user !== session.value.user) discardAllDrafts();
  session.set(next);
  loginNeeded.set(next.login_required && next.user === null);
}

export function useWritable(): boolean {
  return useStore(session)?.read_only === false;
}
