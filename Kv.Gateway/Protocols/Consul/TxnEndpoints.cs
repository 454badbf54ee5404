using System.Buffers;
using System.Text;
using System.Text.Json;
using Kv.Actors.Adapters.Consul.Common;
using Kv.Actors.Adapters.Consul.Keys;
using Kv.Actors.Model;
using Kv.Gateway.Consul.Requests;

namespace Kv.Gateway.Consul;

/// <summary>Serves <c>/v1/txn</c>: several operations on keys that take effect together or not at all.</summary>
internal sealed class TxnEndpoints(ConsulStore store) : IConsulEndpoints
{
    private const int MaxOperations = 128;

    private static readonly SearchValues<char> _base64 = SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/=");

    /// <inheritdoc/>
    public void AddTo(ConsulRoutes routes) => routes.Add("/v1/txn", "PUT", AnswerAsync);

    private async Task<ConsulAnswer> AnswerAsync(ConsulRequest request)
    {
        var operations = await request.ReadJsonAsync("Failed to parse body", store.Settings.MaxValueBytes, ReadOperations).ConfigureAwait(false);
        if (operations.Count > MaxOperations)
        {
            throw ConsulRefusal.TooLarge($"Transaction contains too many operations ({operations.Count} > {MaxOperations})");
        }

        ConsulAudit.Writes(operations);

        // The memory is reserved while the transaction is planned, because its response cannot be refused after the commit.
        var maxBytes = Math.Max(store.Node.Settings.MaxResponseBytes, 2L * store.Settings.MaxValueBytes);
        using var budget = new ResponseBudget(request.Memory, maxBytes);
        var txn = new KvRequest(operations, IsTransaction: true) { AdmitsResults = budget.TryGrowTo };
        if (txn.HasWrites)
        {
            var written = await store.Adapter.Keys.WriteAsync(store.CallerOf(request), txn).ConfigureAwait(false);
            return Answer(request, txn, written.OrRefuse(), budget);
        }

        var view = await store.FindStateAsync(request).ConfigureAwait(false);
        var ranges = operations.OfType<ConsulOperation>().Select(static operation => KeyRange.Prefix(ConsulKeys.In(ConsulKeys.Kv, operation.Key)));
        using var turn = await store.EnterReadAsync(request, view, ConsulStore.DemandOf(view, [.. ranges])).ConfigureAwait(false);
        var answer = Answer(request, txn, txn.ApplyTo(new ConsulTxn(view)), budget);
        turn?.EndRead(keys: 0, answer.Bytes);
        return answer;
    }

    private ConsulAnswer Answer(ConsulRequest request, KvRequest txn, KvResponse response, ResponseBudget budget)
    {
        if (response.Failures is [{ Error: var error }] && error == KvRequest.ResultsTooLarge)
        {
            throw budget.Refusal!;
        }

        var status = response.Succeeded ? StatusCodes.Status200OK : StatusCodes.Status409Conflict;
        var bytes = response.Succeeded ? response.Results.Sum(static result => result.ResponseBytes) : 0;
        var isRead = !txn.HasWrites;
        var lastContact = store.LastContactOf(request);
        return ConsulAnswer.List(json => Write(json, response, isRead, lastContact), bytes, status).Rendered(request) with { HasLeaderOnly = isRead };
    }

    private IEnumerable<long> Write(Utf8JsonWriter json, KvResponse response, bool isRead, TimeSpan lastContact)
    {
        json.WriteStartObject();
        if (response.Succeeded)
        {
            var heldBytes = response.Results.Sum(static result => result.MemoryBytes);
            json.WriteStartArray("Results");
            foreach (var result in response.Results)
            {
                json.WriteStartObject();
                json.WritePropertyName("KV");
                result.Entry.WriteTo(json, result.IsMissing ? 0 : response.Revision, result.HasValue);
                json.WriteEndObject();
                yield return heldBytes;
            }

            json.WriteEndArray();
            json.WriteNull("Errors");
        }
        else
        {
            json.WriteNull("Results");
            WriteErrors(json, response.Failures);
        }

        if (isRead)
        {
            json.WriteNumber("Index", 0);
            json.WriteNumber("LastContact", lastContact.Ticks * TimeSpan.NanosecondsPerTick);
            json.WriteBoolean("KnownLeader", store.Leader is not null);
            json.WriteString("ConsistencyLevel", "");
        }

        json.WriteEndObject();
    }

    private static void WriteErrors(Utf8JsonWriter json, List<KvFailure> failures)
    {
        json.WriteStartArray("Errors");
        foreach (var failure in failures)
        {
            json.WriteStartObject();
            json.WriteNumber("OpIndex", failure.Operation);
            json.WriteString("What", ConsulRefusal.Of(failure.Error).Message);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    private static List<ConsulOperation?> ReadOperations(JsonElement json) => json.ValueKind switch
    {
        JsonValueKind.Array => [.. json.EnumerateArray().Select(ReadOperation)],
        JsonValueKind.Null => [],
        _ => throw new FormatException($"json: cannot unmarshal {json.ValueKind.ToString().ToLowerInvariant()} into Go value of type api.TxnOps"),
    };

    private static ConsulOperation? ReadOperation(JsonElement json)
    {
        if ((json.Find("Node") ?? json.Find("Service") ?? json.Find("Check")) is not null)
        {
            throw new FormatException("operations on nodes, services and checks are not supported");
        }

        return json.Find("KV") is not { } kv ? null : new ConsulOperation(
            kv.Text("Verb"), Encoding.UTF8.GetBytes(kv.Text("Key")), ReadValue(kv.Text("Value")),
            kv.Unsigned("Flags"), kv.Unsigned("Index"), kv.Text("Session"));
    }

    private static byte[] ReadValue(string text)
    {
        var bytes = new byte[text.Length / 4 * 3];
        if (!Base64Text.TryDecode(text, bytes, out var length))
        {
            var at = text.AsSpan().IndexOfAnyExcept(_base64);
            throw new FormatException($"illegal base64 data at input byte {(at < 0 ? text.Length : at)}");
        }

        Array.Resize(ref bytes, length);
        return bytes;
    }
}
