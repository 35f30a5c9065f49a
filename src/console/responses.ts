/** The responses of the console, with their security headers. */
import { createHash } from 'node:crypto';
import type { Assets } from './assets.ts';

/**
 * The Content Security Policy. It forbids resources from other origins, and inline scripts and
 * styles, so that users' text can never run as code.
 */
const POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  'font-src data:',
  "connect-src 'self'",
  'img-src data:',
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
].join('; ');

const HEADERS = {
  'content-security-policy': POLICY,
  'cross-origin-resource-policy': 'same-origin',
  'referrer-policy': 'same-origin',
  'x-content-type-options': 'nosniff',
  'cache-control': 'no-store',
};

const ICON = encodeURIComponent(
  '<svg xmlns="http://www.w3.org/2000/svg" viewBox="-2 -2 20 20"><rect x="-2" y="-2" width="20" height="20" rx="5" fill="#1f5fd6"/><path d="M2 2.5h7v4H2zM7 9.5h7v4H7zM4.5 6.5v5H7" fill="none" stroke="#fff" stroke-width="1.4"/></svg>',
);

export function respond(body: string | null, type: string, status = 200, more = {}): Response {
  const headers = { ...HEADERS, 'content-type': `${type}; charset=utf-8`, ...more };
  return new Response(body, { status, headers });
}

export function json(value: object, status = 200): Response {
  return respond(JSON.stringify(value), 'application/json', status);
}

/** Answers 304 if the browser already has this value, which makes an idle poll cheap. */
export function jsonIfChanged(value: object, request: Request): Response {
  const text = JSON.stringify(value);
  const etag = `W/"${createHash('sha256').update(text).digest('base64url').slice(0, 22)}"`;
  const isKnown = request.headers.get('if-none-match') === etag;
  return respond(isKnown ? null : text, 'application/json', isKnown ? 304 : 200, { etag });
}

/** The HTML of every page. It has no data, and `base` has been checked to need no escaping. */
export function shell(base: string, { version }: Assets): Response {
  const html = `<!doctype html>
<html lang="en" data-base="${base}">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>chartmesh</title>
<link rel="icon" href="data:image/svg+xml,${ICON}">
<link rel="stylesheet" href="${base}/assets/style?v=${version}">
<script type="module" src="${base}/assets/script?v=${version}"></script>
</head>
<body></body>
</html>
`;
  return respond(html, 'text/html');
}

/**
 * Serves the script or the stylesheet. Their URLs have no file extension, so that a proxy's rules
 * for static files do not intercept them.
 */
export function asset(name: 'script' | 'style', assets: Assets, version: string | null): Response {
  // Allow caching only if the versions match. During a deploy, a page may ask for the version of
  // another process.
  const isCurrent = version === assets.version;
  const caching = isCurrent && { 'cache-control': 'private, max-age=31536000, immutable' };
  return respond(assets[name], name === 'script' ? 'text/javascript' : 'text/css', 200, caching);
}
