using Kv.Actors.Admission;
using Kv.Actors.Model;

namespace Kv.Gateway.Ui;

/// <summary>A request of the web UI that reads stored data in its tenant's turn. It is a feature of the request.</summary>
/// <remarks>The turn ends when the handler first waits, so that neither a slow browser nor a scan at low priority holds up the tenant's clients.</remarks>
internal sealed class UiRead(RequestGate gate, UiUser user, byte[] firstKey)
{
    /// <summary>The estimated number of keys on a page.</summary>
    private const int PageKeys = 200;

    private static readonly CallReader _calls = new(
        static call => $"{((HttpContext)call).Connection.RemoteIpAddress} (web UI)", static call => ((HttpContext)call).RequestAborted);

    /// <summary>Runs a handler when the gate admits it.</summary>
    public static async Task RunAsync(HttpContext http, UiSetup setup, Func<HttpContext, Task> handler)
    {
        var hasTurns = RequestGate.HasTurns(setup.Node().PublishedState.Current);
        var answering = hasTurns ? await StartInTurnAsync(http, setup, handler).ConfigureAwait(false) : handler(http);
        await answering.ConfigureAwait(false);
    }

    /// <summary>Charges the time of a scan to the tenant.</summary>
    public void Charge(TimeSpan cost) => gate.Charge(user.Root, user.Name ?? "", firstKey, cost);

    private static async Task<Task> StartInTurnAsync(HttpContext http, UiSetup setup, Func<HttpContext, Task> handler)
    {
        var query = new UiQuery(http.Request.Query);
        var firstKey = query.Bytes("key") ?? query.Bytes("prefix") ?? [];
        var user = await UiUser.FindAsync(http, setup).ConfigureAwait(false);
        var requester = new Requester(RequesterKind.Client, user.Name ?? "", http, _calls);
        var gate = setup.Node().Gate;
        using var turn = await gate.EnterReadAsync(user.Root, requester, new Demand(firstKey, ScannedKeys: PageKeys)).ConfigureAwait(false);
        if (turn is { Error: not KvError.None })
        {
            throw UiResponse.Exception(turn.Error);
        }

        http.Features.Set(new UiRead(gate, user, firstKey));
        var answering = handler(http);
        turn?.EndRead(keys: 0, bytes: 0);
        return answering;
    }
}
