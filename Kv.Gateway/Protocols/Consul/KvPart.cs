using System.Text;
using Kv.Actors.Model;

namespace Kv.Gateway.Consul;

/// <summary><c>/v1/kv</c>: the keys under <c>consul/kv/</c> with their flags and locks.</summary>
internal sealed class KvPart(ConsulStore store, LockKeeper locks) : ConsulPart
{
    /// <inheritdoc/>
    public override void AddTo(ConsulRoutes routes) => routes.Add("/v1/kv/", "GET,PUT,DELETE", AnswerAsync);

    /// <inheritdoc/>
    public override Task StartAsync()
    {
        locks.Start();
        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    public override async ValueTask DisposeAsync()
    {
        await locks.DisposeAsync().ConfigureAwait(false);
        await base.DisposeAsync().ConfigureAwait(false);
    }

    private Task<ConsulAnswer> AnswerAsync(ConsulRequest request)
    {
        var name = request.RestBytes.ToArray();
        if (request.Method == HttpMethods.Get)
        {
            return request.Has("keys") ? ListNamesAsync(request, name) : request.Has("recurse") ? ListAsync(request, name) : GetAsync(request, NotEmpty(name));
        }

        return request.Method == HttpMethods.Put ? PutAsync(request, NotEmpty(name)) : DeleteAsync(request, name);
    }

    private static byte[] NotEmpty(byte[] name) => name.Length > 0 ? name : throw ConsulRefusal.BadRequest("Missing key name");

    private Task<ConsulAnswer> GetAsync(ConsulRequest request, byte[] name)
    {
        var (key, isRaw) = (ConsulKeys.In(ConsulKeys.Kv, name), request.Has("raw"));
        return store.ReadAsync(request, [KeyRange.One(key)], state =>
        {
            if (!state.Access.CanRead(key))
            {
                throw ConsulRefusal.PermissionDenied();
            }

            return KvEntry.Find(state.Kv, name) is not { } entry ? ConsulAnswer.NotFound
                : isRaw ? ConsulAnswer.Raw(entry.Value)
                : ConsulAnswer.Json(json =>
                {
                    json.WriteStartArray();
                    entry.WriteTo(json);
                    json.WriteEndArray();
                });
        });
    }

    private Task<ConsulAnswer> ListAsync(ConsulRequest request, byte[] prefix) => store.ReadAsync(request, [KeyRange.Prefix(ConsulKeys.In(ConsulKeys.Kv, prefix))], state =>
        KvEntry.List(state.Kv, prefix).FindAll(entry => CanRead(state, entry)) is not { Count: > 0 } entries ? ConsulAnswer.NotFound : ConsulAnswer.Json(json =>
        {
            json.WriteStartArray();
            foreach (var entry in entries)
            {
                entry.WriteTo(json);
            }

            json.WriteEndArray();
        }));

    /// <summary>Lists names, each only up to the next separator if there is one. Consul's first clients spelt it <c>seperator</c>.</summary>
    private Task<ConsulAnswer> ListNamesAsync(ConsulRequest request, byte[] prefix)
    {
        var separator = Encoding.UTF8.GetBytes(request["separator"] ?? request["seperator"] ?? "");
        return store.ReadAsync(request, [KeyRange.Prefix(ConsulKeys.In(ConsulKeys.Kv, prefix))], state =>
        {
            var names = new List<string>();
            ReadOnlySpan<byte> last = default;
            foreach (var value in state.Kv.Range(new Actors.Mvcc.RangeQuery(KeyRange.Prefix(ConsulKeys.In(ConsulKeys.Kv, prefix)))).Value!.Kvs)
            {
                var name = ConsulKeys.NameIn(ConsulKeys.Kv, value.Key);
                if (!state.Access.CanRead(value.Key) || (!last.IsEmpty && name.StartsWith(last)))
                {
                    continue;
                }

                var end = separator.Length == 0 ? -1 : name[prefix.Length..].IndexOf(separator);
                name = end < 0 ? name : name[..(prefix.Length + end + separator.Length)];
                last = end < 0 ? default : name;
                names.Add(Encoding.UTF8.GetString(name));
            }

            return names.Count == 0 && prefix.Length > 0 ? ConsulAnswer.NotFound : ConsulAnswer.Json(json =>
            {
                json.WriteStartArray();
                names.ForEach(json.WriteStringValue);
                json.WriteEndArray();
            });
        });
    }

    private async Task<ConsulAnswer> PutAsync(ConsulRequest request, byte[] name)
    {
        request.CheckConflicts("cas", "acquire", "release");
        var (flags, index, acquire, release) = (request.Number("flags") ?? 0, request.Number("cas"), request["acquire"], request["release"]);
        var most = store.Settings.MaxValueBytes;
        var value = await request.ReadBodyAsync(
            most, bytes => $"Request body({(bytes is { } told ? $"{told} bytes" : "of unknown length")}) too large, max size: {most} bytes. See kv.consul.max-value-bytes.").ConfigureAwait(false);
        var (isDone, _) = await locks.ChangeAsync(request, txn => (
            (index is { } expected ? txn.SetIf(name, value, flags, expected)
                : acquire is not null ? txn.Acquire(name, value, flags, acquire)
                : release is not null ? txn.Release(name, value, flags, release)
                : txn.Set(name, value, flags)) is not null,
            true)).ConfigureAwait(false);
        return ConsulAnswer.Of(isDone);
    }

    private async Task<ConsulAnswer> DeleteAsync(ConsulRequest request, byte[] name)
    {
        request.CheckConflicts("recurse", "cas");
        var (isTree, index) = (request.Has("recurse"), request.Number("cas"));
        if (!isTree)
        {
            NotEmpty(name);
        }

        var (isDone, _) = await locks.ChangeAsync(request, txn =>
        {
            if (index is { } expected)
            {
                return (txn.DeleteIf(name, expected), true);
            }

            if (isTree)
            {
                txn.DeleteTree(name);
            }
            else
            {
                txn.Delete(name);
            }

            return (true, true);
        }).ConfigureAwait(false);
        return ConsulAnswer.Of(isDone);
    }

    private static bool CanRead(ConsulState state, KvEntry entry) => state.Access.IsUnlimited || state.Access.CanRead(ConsulKeys.In(ConsulKeys.Kv, entry.Name));
}
