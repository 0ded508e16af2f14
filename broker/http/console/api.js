// The JSON API, and the throughput that follows from its counters.

export const HISTORY_MS = 300000;

// Browsers send a cookie to every port of a host, and with requests that other sites cause. A token
// in sessionStorage stays with this broker and this tab.
const TOKEN = "token";

export class LoginNeeded extends Error {}

async function request(method, path, {authorization, body} = {}) {
  const token = sessionStorage.getItem(TOKEN);
  authorization ??= token && `Bearer ${token}`;
  const headers = authorization ? {Authorization: authorization} : {};
  if (body) headers["Content-Type"] = "application/json";
  const response = await fetch(`api/v1/${path}`, {method, headers, body, signal: AbortSignal.timeout(40000)});
  const document = await response.json();
  if (response.status === 401) throw new LoginNeeded(document.error.message);
  if (!response.ok) throw Object.assign(new Error(), document.error, {status: response.status});
  return document;
}

export const get = path => request("GET", path);
export const post = (path, body) => request("POST", path, {body: JSON.stringify(body)});

/** `user`, and whether actions are on (`writes`). A login or logout reloads the page. */
export const session = await get("session").catch(() => ({}));

export async function logIn(user, password) {
  const bytes = new TextEncoder().encode(`${user}:${password}`);
  const authorization = `Basic ${btoa(String.fromCharCode(...bytes))}`;
  sessionStorage.setItem(TOKEN, (await request("POST", "session", {authorization})).token);
}

/** The provider's token is sent with every request, so the login ends when it expires. */
export async function logInWithToken(token) {
  await request("GET", "session", {authorization: `Bearer ${token}`});
  sessionStorage.setItem(TOKEN, token);
}

export async function logOut() {
  await request("DELETE", "session").catch(() => {});
  sessionStorage.removeItem(TOKEN);
}

const samples = [];

/** Returns the brokers, and keeps their counters for rates(). */
export async function sampleBrokers() {
  const sample = await get("brokers");
  if (sample.time_ms > (samples.at(-1)?.time_ms ?? 0)) samples.push(sample);
  while (samples[0].time_ms < sample.time_ms - HISTORY_MS) samples.shift();
  return sample.brokers;
}

/** [time, increase per second] of a counter, summed over the brokers that `filter` accepts. */
export function rates(counter, filter = () => true) {
  return samples.slice(1).map((sample, i) => {
    const before = samples[i];
    let increase = 0;
    for (const broker of sample.brokers.filter(filter)) {
      const earlier = before.brokers.find(other => other.broker === broker.broker);
      if (!earlier?.state || !broker.state) continue;
      // A restart resets the counter.
      increase += Math.max((broker.counters[counter] ?? 0) - (earlier.counters[counter] ?? 0), 0);
    }
    return [sample.time_ms, 1000 * increase / (sample.time_ms - before.time_ms)];
  });
}
