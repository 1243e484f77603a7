import { rooted, withQuery } from "../state/location";
import { loginNeeded } from "../state/session";
import { Store } from "../state/store";
import { encodeKey } from "../text/bytes";
import type { ApiFailure, GetRoutes, PostRoutes } from "./types";

const READ_TIMEOUT_MS = 15_000;
const WRITE_TIMEOUT_MS = 60_000;

/** The routes whose string parameters are EncodedKeys. */
const KEY_ROUTES: (keyof GetRoutes)[] = ["/api/locks", "/api/keys", "/api/key", "/api/key/history"];

export class ApiError extends Error {
  /** `status` is 0 if there was no response. */
  constructor(
    readonly status: number,
    message: string,
  ) {
    super(message);
  }

  /** Whether the failure says nothing about the data, so that an earlier response is still the best there is. */
  get transient(): boolean {
    return this.status === 0 || this.status === 429 || this.status >= 500;
  }
}

export function asApiError(error: unknown): ApiError {
  return error instanceof ApiError ? error : new ApiError(400, error instanceof Error ? error.message : String(error));
}

/** Counts finished writes, including failed ones: a conflict also means that the page is out of date. */
export const writes = new Store(0);

async function request<T>(url: string, init: RequestInit, timeoutMs: number, noResponse: string): Promise<T> {
  let response: Response;
  let body: unknown;
  try {
    response = await fetch(url, { ...init, cache: "no-store", signal: AbortSignal.timeout(timeoutMs) });
    // A proxy's error page is not JSON.
    body = await (response.ok ? response.json() : response.json().catch(() => null));
  } catch {
    throw new ApiError(0, noResponse);
  }
  if (response.ok) return body as T;
  if (response.status === 401) loginNeeded.set(true);
  throw new ApiError(response.status, (body as ApiFailure | null)?.error ?? `HTTP status ${response.status}`);
}

export function urlOf<R extends keyof GetRoutes>(route: R, parameters: GetRoutes[R][0]): string {
  const encode = (value: unknown) =>
    typeof value === "string" && !KEY_ROUTES.includes(route) ? encodeKey(value) : value;
  return withQuery(
    route,
    Object.fromEntries(Object.entries(parameters).map(([name, v]) => [name, encode(v) as string])),
  );
}

const NO_RESPONSE = "The console's backend did not respond.";

export function get<T>(url: string): Promise<T> {
  return request(url, {}, READ_TIMEOUT_MS, NO_RESPONSE);
}

/** For POST routes that change no data. */
export function post<R extends keyof PostRoutes>(route: R, body: PostRoutes[R][0], noResponse = NO_RESPONSE) {
  const init = { method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify(body) };
  return request<PostRoutes[R][1]>(rooted(route), init, WRITE_TIMEOUT_MS, noResponse);
}

export async function write<R extends keyof PostRoutes>(route: R, body: PostRoutes[R][0]) {
  try {
    return await post(route, body, `${NO_RESPONSE} The change may or may not have been made.`);
  } finally {
    writes.set(writes.value + 1);
  }
}
