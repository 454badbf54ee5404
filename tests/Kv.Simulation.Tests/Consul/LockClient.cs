using System.Text;
using Kv.Actors.Adapters.Consul;
using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Actors.Adapters.Consul.Keys;
using Kv.Actors.Adapters.Shared;
using Kv.Simulation.Clients;

namespace Kv.Simulation.Consul;

/// <summary>Competes for one lock through random members, with a new session for each attempt.</summary>
/// <remarks>
/// A holder releases the lock, destroys its session, fails or removes the check that the session depends on, or just stops renewing it. Each session
/// also locks a key of its own, which no client touches again, so only the members' background cleanup can release that key.
/// </remarks>
internal sealed class LockClient(ConsulWorld consul, SimCaller client)
{
    /// <summary>The prefix of the keys that must be deleted when their session ends.</summary>
    public const string DeletedPrefix = "deleted/";

    /// <summary>The lock that all clients compete for.</summary>
    public const string SharedKey = "leader";

    private static readonly TimeSpan _ttl = TimeSpan.FromSeconds(1);

    /// <summary>The earliest time at which the current session can expire.</summary>
    private TimeSpan _validUntil;
    private int _sessions;

    /// <summary>The periods in which this client held the shared lock.</summary>
    public List<LockTenure> Tenures { get; } = [];

    /// <summary>Competes until <paramref name="isOver"/> returns true.</summary>
    public async Task RunAsync(Func<bool> isOver)
    {
        while (!isOver())
        {
            await PauseAsync();
            if (await CreateSessionAsync() is not { } session)
            {
                continue;
            }

            await WriteAsync(ConsulOperation.Lock, (session.Behavior == Session.Deletes ? DeletedPrefix : "released/") + session.Id, session);
            for (var attempts = 0; attempts < 8 && await RenewAsync(session); attempts++)
            {
                if (await WriteAsync(ConsulOperation.Lock, SharedKey, session))
                {
                    await HoldAsync(session);
                    break;
                }

                await PauseAsync();
            }
        }
    }

    private async Task HoldAsync(Session session)
    {
        var from = consul.Now;
        for (var renewals = client.Random.NextInt(3); renewals > 0; renewals--)
        {
            await PauseAsync();
            await RenewAsync(session);
        }

        await PauseAsync();
        var until = consul.Now < _validUntil ? consul.Now : _validUntil;
        switch (client.Random.NextInt(4))
        {
            case >= 2 when session.NodeChecks.Length > 0:
                Tenures.Add(new LockTenure(session.Id, from, until, session.LockDelay));
                var removes = client.Random.NextBool(0.5);
                await consul.CallAsync(client, adapter => removes
                    ? adapter.ExternalServices.DeregisterAsync(adapter.Store.Member, session.Node, "", "")
                    : ReportAsync(adapter, session, CheckDefinition.Critical));
                break;
            case 0:
                Tenures.Add(new LockTenure(session.Id, from, _validUntil, session.LockDelay));
                break;
            case 1:
                Tenures.Add(new LockTenure(session.Id, from, until, session.LockDelay));
                await consul.CallAsync(client, async adapter =>
                    Session.Find(adapter.Store.LocalState.Kv, session.Id) is { } stored ? await adapter.Sessions.DestroyAsync(stored) : null);
                break;
            default:
                Tenures.Add(new LockTenure(session.Id, from, until, TimeSpan.Zero));
                await WriteAsync(ConsulOperation.Unlock, SharedKey, session);
                break;
        }
    }

    private async Task<Session?> CreateSessionAsync()
    {
        var id = $"{client.Number}-{++_sessions}".PadLeft(Session.IdLength, '0');
        var lockDelay = TimeSpan.FromMilliseconds(500 * client.Random.NextInt(4));
        var session = new Session(id, "", "n1", lockDelay, client.Random.NextBool(0.3) ? Session.Deletes : Session.Releases, "1s", [], []);
        if (client.Random.NextBool(0.3))
        {
            // The session has a node of its own, so that a delayed request of this client cannot end a later session.
            session = session with { Node = id, NodeChecks = ["alive"] };
            await consul.CallAsync(client, adapter => ReportAsync(adapter, session, CheckDefinition.Passing));
        }

        _validUntil = consul.Now + (2 * _ttl);
        var reply = await consul.CallAsync(client, adapter => adapter.Sessions.CreateAsync(adapter.Store.Member, session, _ttl));
        return reply is { Answered: true, Value: null } ? session : null;
    }

    private static Task<AdapterError?> ReportAsync(ConsulAdapter adapter, Session session, string status)
    {
        var check = new ReportedCheck(new CheckDefinition(session.NodeChecks[0], "", ""), new CheckState(status, "", adapter.Store.Clock.GetUtcNow()), "");
        return adapter.ExternalServices.RegisterAsync(
            adapter.Store.Member, new CatalogRegistration(new NodeRecord(session.Node, "client.invalid"), KeepsNode: false, null, [check]));
    }

    private async Task<bool> RenewAsync(Session session)
    {
        var sent = consul.Now;
        var reply = await consul.CallAsync(client, adapter => RenewAtAsync(adapter, session.Id));
        if (reply.Value == false && consul.Now < _validUntil)
        {
            consul.Report($"session lost: {session.Id} is not found at {consul.Now}, but is valid until {_validUntil}");
        }

        _validUntil = reply.Value == true ? sent + (2 * _ttl) : _validUntil;
        return reply.Value == true;
    }

    /// <returns>Whether the session exists; null after an error.</returns>
    private static async Task<bool?> RenewAtAsync(ConsulAdapter adapter, string id)
    {
        var view = await adapter.Store.ReadAsync(adapter.Store.Member);
        if (!view.Ok)
        {
            return null;
        }

        if (Session.Find(view.Value.Kv, id) is not { } stored)
        {
            return false;
        }

        var renewed = await adapter.Sessions.RenewAsync(view.Value, stored);
        return renewed.Ok ? renewed.Value : null;
    }

    /// <returns>Whether the operation is known to have succeeded.</returns>
    private async Task<bool> WriteAsync(string verb, string key, Session session)
    {
        var request = KvRequest.Of(new ConsulOperation(verb, Encoding.UTF8.GetBytes(key), Session: session.Id));
        return await consul.CallAsync(client, adapter => adapter.Keys.WriteAsync(adapter.Store.Member, request)) is { Value.Value.Succeeded: true };
    }

    private Task PauseAsync() => client.Sleep(TimeSpan.FromMilliseconds(client.Random.NextInt(50, 700)));
}
