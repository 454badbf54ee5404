using System.Buffers;
using System.Text;
using System.Text.Json;

namespace Kv.Gateway.Consul;

/// <summary><c>/v1/txn</c>: operations on keys that are all done, or none.</summary>
internal sealed class TxnPart(ConsulStore store, LockKeeper locks) : ConsulPart
{
    private const int MaxOperations = 64;
    private const string Failure = "Failed to parse body";

    private static readonly string[] _writes = ["set", "cas", "lock", "unlock", "delete", "delete-cas", "delete-tree"];
    private static readonly SearchValues<char> _base64 = SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/=");

    /// <inheritdoc/>
    public override void AddTo(ConsulRoutes routes) => routes.Add("/v1/txn", "PUT", AnswerAsync);

    private async Task<ConsulAnswer> AnswerAsync(ConsulRequest request)
    {
        var operations = await request.ReadJsonAsync(Failure, store.Settings.MaxValueBytes, Read).ConfigureAwait(false);
        var given = operations.Count;
        if (given > MaxOperations)
        {
            throw ConsulRefusal.TooLarge($"Transaction contains too many operations ({given} > {MaxOperations})");
        }

        if (!operations.Exists(static operation => _writes.Contains(operation?.Verb)))
        {
            var read = Run(new KvTxn(await store.FindStateAsync(request).ConfigureAwait(false)), operations);
            return Answer(read, 0, isRead: true) with { HasLeaderOnly = true };
        }

        var (made, revision) = await locks.ChangeAsync(request, txn =>
        {
            var outcome = Run(txn, operations);
            return (outcome, outcome.Errors.Count == 0);
        }).ConfigureAwait(false);
        return Answer(made, revision, isRead: false);
    }

    private ConsulAnswer Answer(Outcome outcome, long revision, bool isRead) => ConsulAnswer.Json(
        json =>
        {
            json.WriteStartObject();
            WriteList("Results", outcome.Errors.Count == 0 ? outcome.Results : null, result =>
            {
                json.WriteStartObject();
                json.WritePropertyName("KV");
                result.Entry.WriteTo(json, revision, result.HasValue);
                json.WriteEndObject();
            });
            WriteList("Errors", outcome.Errors.Count == 0 ? null : outcome.Errors, error =>
            {
                json.WriteStartObject();
                json.WriteNumber("OpIndex", error.Operation);
                json.WriteString("What", error.Text);
                json.WriteEndObject();
            });
            if (isRead)
            {
                json.WriteNumber("Index", 0);
                json.WriteNumber("LastContact", 0);
                json.WriteBoolean("KnownLeader", store.Node.Status.Raft.HasLeader);
                json.WriteString("ConsistencyLevel", "");
            }

            json.WriteEndObject();

            void WriteList<T>(string name, List<T>? list, Action<T> write)
            {
                json.WritePropertyName(name);
                if (list is null)
                {
                    json.WriteNullValue();
                    return;
                }

                json.WriteStartArray();
                list.ForEach(write);
                json.WriteEndArray();
            }
        },
        outcome.Errors.Count == 0 ? StatusCodes.Status200OK : StatusCodes.Status409Conflict);

    /// <summary>Runs all operations. As in Consul, those that could never be right are told alone, and otherwise every one that fails.</summary>
    private static Outcome Run(KvTxn txn, List<Operation?> operations)
    {
        var outcome = new Outcome([], []);
        ForEach((operation, _) => operation switch
        {
            { Key.Length: 0, Verb: not "delete-tree" } => "Must provide key",
            { Verb: "lock" } when txn.IsDelayed(operation.Key) => $"failed to lock key {operation.Name} due to lock delay",
            _ => null,
        });
        if (outcome.Errors.Count == 0)
        {
            ForEach(static (operation, run) => operation.Run(run.Txn, run.Results));
        }

        return outcome;

        void ForEach(Func<Operation, (KvTxn Txn, List<Result> Results), string?> run)
        {
            for (var i = 0; i < operations.Count; i++)
            {
                try
                {
                    if (operations[i] is { } operation && run(operation, (txn, outcome.Results)) is { } error)
                    {
                        outcome.Errors.Add(new Error(i, error));
                    }
                }
                catch (ConsulRefusal refused)
                {
                    outcome.Errors.Add(new Error(i, refused.Message));
                }
            }
        }
    }

    private static List<Operation?> Read(JsonElement json) => json.ValueKind == JsonValueKind.Array
        ? [.. json.EnumerateArray().Select(static one => one.Find("KV") is { } kv ? Operation.Read(kv)
            : one.Has("Node") || one.Has("Service") || one.Has("Check") ? throw new FormatException("operations on nodes, services and checks are not supported")
            : null)]
        : json.ValueKind == JsonValueKind.Null ? []
        : throw new FormatException($"json: cannot unmarshal {json.ValueKind.ToString().ToLowerInvariant()} into Go value of type api.TxnOps");

    private sealed record Error(int Operation, string Text);

    private sealed record Result(KvEntry Entry, bool HasValue);

    private sealed record Outcome(List<Result> Results, List<Error> Errors);

    private sealed record Operation(string Verb, byte[] Key, byte[] Value, ulong Flags, ulong Index, string Session)
    {
        /// <summary>The key as error texts have it.</summary>
        public string Name { get; } = Quote(Encoding.UTF8.GetString(Key));

        public static Operation Read(JsonElement json) => new(
            json.Text("Verb"), Encoding.UTF8.GetBytes(json.Text("Key")), ReadValue(json.Text("Value")), json.Unsigned("Flags"), json.Unsigned("Index"), json.Text("Session"));

        /// <summary>Runs it.</summary>
        /// <returns>Null, or why it fails.</returns>
        public string? Run(KvTxn txn, List<Result> results)
        {
            switch (Verb)
            {
                case "set":
                    return Done(txn.Set(Key, Value, Flags));
                case "cas":
                    return Done(txn.SetIf(Key, Value, Flags, Index)) is null ? null : $"failed to set key {Name}, index is stale";
                case "lock":
                    return Done(txn.Acquire(Key, Value, Flags, Session)) is null ? null : $"failed to lock key {Name}, lock is already held";
                case "unlock":
                    return Done(txn.Release(Key, Value, Flags, Session)) is null ? null : $"failed to unlock key {Name}, lock isn't held, or is held by another session";
                case "get":
                    return Done(txn.Get(Key), hasValue: true) is null ? null : $"key {Name} doesn't exist";
                case "get-tree":
                    results.AddRange(txn.List(Key).Select(static entry => new Result(entry, true)));
                    return null;
                case "check-index" when txn.Get(Key) is { } found:
                    return Index != 0 && (ulong)found.ModifyIndex == Index ? Done(found) : $"failed index check for key {Name}, current modify index {found.ModifyIndex} != {Index}";
                case "check-index":
                    return $"failed to check index, key {Name} doesn't exist";
                case "check-session" when txn.Get(Key) is { } found:
                    return found.Session == Session ? Done(found) : $"failed session check for key {Name}, current session {Quote(found.Session)} != {Quote(Session)}";
                case "check-session":
                    return $"failed to check session, key {Name} doesn't exist";
                case "check-not-exists":
                    return txn.Get(Key) is null ? null : $"key {Name} exists";
                case "delete":
                    txn.Delete(Key);
                    return null;
                case "delete-tree":
                    txn.DeleteTree(Key);
                    return null;
                case "delete-cas":
                    return txn.DeleteIf(Key, Index) ? null : $"failed to delete key {Name}, index is stale";
                default:
                    return $"unknown KV verb {Quote(Verb)}";
            }

            string? Done(KvEntry? entry, bool hasValue = false)
            {
                if (entry is null)
                {
                    return "";
                }

                results.Add(new Result(entry, hasValue));
                return null;
            }
        }

        private static byte[] ReadValue(string text)
        {
            try
            {
                return Convert.FromBase64String(text);
            }
            catch (FormatException wrong)
            {
                var at = text.AsSpan().IndexOfAnyExcept(_base64);
                throw new FormatException($"illegal base64 data at input byte {(at < 0 ? text.Length : at)}", wrong);
            }
        }

        private static string Quote(string text) => $"\"{text.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("\"", "\\\"", StringComparison.Ordinal)}\"";
    }
}
