using Kv.Actors.Adapters.Shared;
using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.State;
using Kv.Gateway.Auth;

namespace Kv.Gateway.CommandEndpoints;

/// <summary>Presents the sender of a command's request to the store's adapters.</summary>
internal sealed class CommandCaller(HttpContext http, ProtocolContext context, CancellationToken aborted) : IStoreCaller
{
    private readonly Credentials _credentials = Credentials.Of(http);

    public CancellationToken Aborted => aborted;

    public string User { get; private set; } = "";

    public async ValueTask<Outcome<KeyAccess>> FindAccessAsync(StoreRoot root)
    {
        var found = await context.Authenticator.FindAsync(_credentials, root, http).ConfigureAwait(false);
        User = found.Value?.User ?? "";
        return found.Ok ? found.Value.Access : found.Error;
    }
}
