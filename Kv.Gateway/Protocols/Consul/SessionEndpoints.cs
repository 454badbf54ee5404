using System.Globalization;
using System.Text.Json;
using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Actors.Adapters.Consul.Common;
using Kv.Actors.Adapters.Consul.Keys;
using Kv.Actors.Adapters.Shared;
using Kv.Actors.Model;
using Kv.Gateway.Config;
using Kv.Gateway.Consul.Requests;

namespace Kv.Gateway.Consul;

/// <summary>Serves <c>/v1/session</c>.</summary>
internal sealed class SessionEndpoints(ConsulStore store) : IConsulEndpoints
{
    private const int MaxBodyBytes = 64 * 1024;

    private static readonly TimeSpan _defaultLockDelay = TimeSpan.FromSeconds(15);

    /// <inheritdoc/>
    public void AddTo(ConsulRoutes routes)
    {
        routes.Add("/v1/session/create", "PUT", CreateAsync);
        routes.Add("/v1/session/destroy/", "PUT", DestroyAsync);
        routes.Add("/v1/session/renew/", "PUT", RenewAsync);
        routes.Add("/v1/session/info/", "GET", InfoAsync);
        routes.Add(
            "/v1/session/node/", "GET",
            request => ListAsync(request, request.Rest.Length > 0 ? request.Rest : throw ConsulRefusal.BadRequest("Missing node name")));
        routes.Add("/v1/session/list", "GET", request => ListAsync(request, null));
    }

    private async Task<ConsulAnswer> CreateAsync(ConsulRequest request)
    {
        _ = await store.FindStateAsync(request).ConfigureAwait(false);         // authenticates the caller before the body is parsed
        var session = await request.ReadJsonAsync("Request decode failed", MaxBodyBytes, Read, () => Read(ConsulJson.Parse("{}"u8))).ConfigureAwait(false);
        if (session.Behavior is not (Session.Releases or Session.Deletes))
        {
            throw ConsulRefusal.Error($"Invalid Behavior setting '{session.Behavior}'");
        }

        var created = ConsulAnswer.Json(json =>
        {
            json.WriteStartObject();
            json.WriteString("ID", session.Id);
            json.WriteEndObject();
        });
        return await store.Adapter.Sessions.CreateAsync(store.CallerOf(request), session, ReadTtl(session.Ttl))
            .AnswerAsync(created).ConfigureAwait(false);
    }

    private Session Read(JsonElement json) => new(
        Guid.NewGuid().ToString(),
        json.Text("Name"),
        json.Text("Node") is { Length: > 0 } node ? node : store.Node.Settings.Name,
        ReadLockDelay(json.Find("LockDelay")),
        json.Text("Behavior") is { Length: > 0 } behavior ? behavior : Session.Releases,
        json.Text("TTL"),
        json.Has("NodeChecks") || json.Has("Checks") ? [.. json.Texts("NodeChecks").Union(json.Texts("Checks"))] : [CheckDefinition.Member],
        [.. json.List("ServiceChecks").Select(static check => check.Text("ID"))]);

    /// <summary>Reads a lock-delay: a string such as <c>15s</c>, or a number, which means seconds below 1000 and nanoseconds otherwise.</summary>
    private static TimeSpan ReadLockDelay(JsonElement? given)
    {
        const long least = 1000;
        if (given is not { } value)
        {
            return _defaultLockDelay;
        }

        if (value.ValueKind == JsonValueKind.Number && value.TryGetInt64(out var number))
        {
            return number < least ? TimeSpan.FromSeconds(Math.Max(0, number)) : TimeSpan.FromTicks(number / 100);
        }

        var text = value.ValueKind == JsonValueKind.String ? value.GetString()! : throw new FormatException("json: cannot unmarshal LockDelay into a duration");
        return GoDuration.TryParse(text, out var time) ? time : throw new FormatException($"time: invalid duration {text}");
    }

    private TimeSpan ReadTtl(string text)
    {
        if (text.Length == 0)
        {
            return TimeSpan.Zero;
        }

        if (!GoDuration.TryParse(text, out var ttl))
        {
            throw ConsulRefusal.Error($"Session TTL '{text}' invalid: time: invalid duration {text}");
        }

        var least = store.Settings.MinSessionTtl;
        return ttl == TimeSpan.Zero || (ttl >= least && ttl <= Sessions.MaxTtl) ? ttl : throw ConsulRefusal.Error(string.Create(
            CultureInfo.InvariantCulture,
            $"Invalid Session TTL '{ttl.Ticks * 100}', must be between [{GoDuration.Format(least)}={GoDuration.Format(Sessions.MaxTtl)}]"));
    }

    private async Task<ConsulAnswer> DestroyAsync(ConsulRequest request)
    {
        var state = await store.FindStateAsync(request).ConfigureAwait(false);
        return Find(state, IdIn(request)) is { } session
            ? await store.Adapter.Sessions.DestroyAsync(state, session).AnswerAsync(ConsulAnswer.True).ConfigureAwait(false)
            : ConsulAnswer.True;
    }

    private async Task<ConsulAnswer> RenewAsync(ConsulRequest request)
    {
        var session = await RenewFromLocalStateAsync(request).ConfigureAwait(false) ?? await RenewFromCurrentStateAsync(request).ConfigureAwait(false);
        if (session is null)
        {
            return ConsulAnswer.Text(StatusCodes.Status404NotFound, $"Session id '{IdIn(request)}' not found");
        }

        ConsulAudit.Renewed();
        return ConsulAnswer.Json(json => Write(json, [session]));
    }

    /// <summary>Renews a session with a TTL without waiting for this member's store. A session ends with its lease, which the leader checks.</summary>
    /// <returns>Null if the session was not renewed. The local state may be behind, so that is not the final answer.</returns>
    private async Task<Session?> RenewFromLocalStateAsync(ConsulRequest request)
    {
        var state = await store.TryLocalStateAsync(request).ConfigureAwait(false);
        if (state is null || Find(state, IdIn(request)) is not { Ttl.Length: > 0, Lease.IsNone: false } session)
        {
            return null;
        }

        var renewed = await store.Adapter.Sessions.RenewAsync(state, session).ConfigureAwait(false);
        return renewed.Error != StoreError.PermissionDenied && renewed.OrRefuse() ? session : null;
    }

    /// <returns>Null if the session does not exist.</returns>
    private async Task<Session?> RenewFromCurrentStateAsync(ConsulRequest request)
    {
        var state = await store.FindStateAsync(request).ConfigureAwait(false);
        if (Find(state, IdIn(request)) is not { } session)
        {
            return null;
        }

        var renewed = await store.Adapter.Sessions.RenewAsync(state, session).ConfigureAwait(false);
        return renewed.OrRefuse() ? session : null;
    }

    private Task<ConsulAnswer> InfoAsync(ConsulRequest request)
    {
        var id = IdIn(request);
        return store.ReadAsync(request, [KeyRange.One(ConsulKeys.In(ConsulKeys.Session, id))], state =>
            Session.ValidateId(id) is { } error ? throw ConsulRefusal.Of(error)
            : ConsulAnswer.Json(json => Write(json, SessionAccess.Find(state, id) is { } session ? [session] : [])));
    }

    private Task<ConsulAnswer> ListAsync(ConsulRequest request, string? node) => store.ReadAsync(request, [KeyRange.Prefix(ConsulKeys.Session)], state =>
        ConsulAnswer.Json(json => Write(
            json, SessionAccess.List(state).Where(session => node is null || session.Node.Equals(node, StringComparison.OrdinalIgnoreCase)))));

    private static Session? Find(StoreView state, string id) =>
        Session.ValidateId(id) is { } error ? throw ConsulRefusal.Of(error) : Session.Find(state.Kv, id);

    private static string IdIn(ConsulRequest request) => request.Rest is { Length: > 0 } id ? id : throw ConsulRefusal.BadRequest("Missing session");

    private static void Write(Utf8JsonWriter json, IEnumerable<Session> sessions)
    {
        json.WriteStartArray();
        foreach (var session in sessions)
        {
            session.WriteTo(json);
        }

        json.WriteEndArray();
    }
}
