using Grpc.Core;
using Kv.Actors.Adapters.Shared;
using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.State;
using Kv.Gateway.Audit;

namespace Kv.Gateway.CommandEndpoints;

/// <summary>The user of a request, identified by token or certificate as in a gRPC call.</summary>
internal sealed class CommandCaller(ServerCallContext credentials, ProtocolContext context, CancellationToken aborted) : IStoreCaller
{
    public CancellationToken Aborted => aborted;

    public string User { get; private set; } = "";

    public ValueTask<Outcome<KeyAccess>> FindAccessAsync(StoreRoot root)
    {
        var caller = context.Authorizer.FindCaller(credentials, root.Auth);
        if (!caller.Ok)
        {
            return ValueTask.FromResult<Outcome<KeyAccess>>(caller.Error);
        }

        User = caller.Value.User;
        if (User.Length > 0)
        {
            AuditScope.Current?.LoggedIn(User);
        }

        var error = root.Auth.FindAccess(caller.Value, out var access);
        return ValueTask.FromResult<Outcome<KeyAccess>>(error == KvError.None ? access : error);
    }
}
