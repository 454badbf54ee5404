using Grpc.Core;
using Kv.Gateway.Http;
using Kv.Gateway.Services;

namespace Kv.Gateway.Ui;

/// <summary>Serves the web UI under <c>/ui/</c>: its files, its own API, and etcd's JSON API for its actions.</summary>
/// <remarks><code>
///  /ui/  /ui/FILE      UiFiles      public: the files hold no cluster data
///  /ui/api/NAME        UiApi        only with the header kv-page, with the user's permissions (UiUser)
///  /ui/v3/…            JsonGateway  the same; each is a gRPC call like any other
/// </code></remarks>
internal sealed class UiPages : IAsyncDisposable
{
    /// <summary>Path of the web UI.</summary>
    public const string Root = "/ui/";

    private const string Api = Root + "api/", Calls = Root + "v3/";

    private const string Policy =
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; base-uri 'none'; form-action 'none'; "
        + "frame-ancestors 'none'";

    private static readonly TimeSpan _cleanupInterval = TimeSpan.FromSeconds(10);

    private readonly UiSetup _setup;
    private readonly UiFiles _files = new();
    private readonly UiApi _api;
    private ITimer? _cleanup;

    /// <summary>Creates the handlers; no background work runs before <see cref="Start"/>.</summary>
    public UiPages(UiSetup setup)
    {
        _setup = setup;
        _api = new UiApi(setup, setup.Reports);
    }

    public IEnumerable<HttpRoute> Routes =>
    [
        Route(Root + "**", FileAsync),
        .. _api.Endpoints().Select(static endpoint => Call(Api + endpoint.Name, endpoint.Serve)),
        Call(Api + "**", RefuseUnknownAsync),
        Call(Calls + "**", http => CallAsync(http, http.Request.Path.Value![(Root.Length - 1)..])),
    ];

    /// <summary>Starts freeing the indexes that no user needs.</summary>
    public void Start() => _cleanup ??= _setup.Clock.CreateTimer(_ => _api.DropIdleIndexes(), null, _cleanupInterval, _cleanupInterval);

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (_cleanup is not null)
        {
            await _cleanup.DisposeAsync().ConfigureAwait(false);
        }
    }

    private static HttpRoute Route(string path, RequestDelegate serve) => new(path, http => serve(WithPolicies(http)), IsReplaceable: true);

    /// <summary>Returns the route of a call that only the web UI may make.</summary>
    private static HttpRoute Call(string path, RequestDelegate serve) => Route(path, http =>
    {
        http.Response.Headers.CacheControl = "no-store";
        if (http.Request.Headers[BrowserHeaders.WebUi] != "1")
        {
            const string Text = $"this API is for the web UI under {Root} and needs the header {BrowserHeaders.WebUi}: 1";
            return UiResponse.RefuseAsync(http, new Status(StatusCode.PermissionDenied, Text));
        }

        return UiResponse.CatchAsync(http, () => serve(http));
    });

    private static HttpContext WithPolicies(HttpContext http)
    {
        var headers = http.Response.Headers;
        headers.ContentSecurityPolicy = Policy;
        headers.XContentTypeOptions = "nosniff";
        headers["Referrer-Policy"] = "no-referrer";            // the URL contains the key being viewed
        headers["Cross-Origin-Resource-Policy"] = "same-origin";
        headers["Cross-Origin-Opener-Policy"] = "same-origin";
        return http;
    }

    private static Task RefuseUnknownAsync(HttpContext http) =>
        throw new RpcException(new Status(StatusCode.NotFound, $"unknown endpoint {http.Request.Path.Value}"));

    private Task FileAsync(HttpContext http) =>
        http.Request.Path.Value is { Length: > 3 } path ? _files.AnswerAsync(http, path[Root.Length..]) : TextResponses.RedirectAsync(http, Root);

    /// <summary>Makes a call of etcd's JSON API.</summary>
    /// <param name="path">The call's own path.</param>
    private async Task CallAsync(HttpContext http, string path)
    {
        if (!HttpMethods.IsPost(http.Request.Method))
        {
            throw new RpcException(new Status(StatusCode.Unimplemented, "this endpoint needs POST"));
        }

        if (!_setup.Node().Settings.UiWrites && !UiCalls.OnlyRead(path))
        {
            throw new RpcException(new Status(StatusCode.PermissionDenied, "the web UI is read-only: kv.ui.write is off"));
        }

        if (!UiCalls.NeedsNoUser(path))
        {
            await UiUser.FindAsync(http, _setup).ConfigureAwait(false);   // etcd's API returns 400 without a login; the web UI needs 401 to prompt for one
        }

        if (path == UiCalls.TransferLeadership)
        {
            http.Request.Headers[$"Grpc-Metadata-{MaintenanceService.PassesOn}"] = "1";
        }

        http.Request.Path = path;
        await _setup.Calls(http).ConfigureAwait(false);
    }
}
