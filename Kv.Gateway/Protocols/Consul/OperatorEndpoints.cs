using System.Text.Json;
using Kv.Actors.Adapters.Consul.Health;
using Kv.Actors.Membership;
using Kv.Gateway.Config;
using Kv.Gateway.Consul.Requests;

namespace Kv.Gateway.Consul;

/// <summary>Serves the member list and the members' health under <c>/v1/operator</c>. Fields that are not known are left out.</summary>
/// <param name="checkMembers">Returns the health of all members.</param>
internal sealed class OperatorEndpoints(ConsulStore store, Func<Task<MemberHealth[]>> checkMembers) : IConsulEndpoints
{
    /// <inheritdoc/>
    public void AddTo(ConsulRoutes routes)
    {
        routes.Add("/v1/operator/raft/configuration", "GET", ConfigurationAsync);
        routes.Add("/v1/operator/autopilot/health", "GET", HealthAsync);
    }

    private async Task<ConsulAnswer> ConfigurationAsync(ConsulRequest request)
    {
        var state = await store.FindStateAsync(request).ConfigureAwait(false);
        var health = await checkMembers().ConfigureAwait(false);
        return ConsulAnswer.Json(json =>
        {
            json.WriteStartObject();
            json.WriteStartArray("Servers");
            foreach (var member in state.Root.Members.All)
            {
                json.WriteStartObject();
                WriteMember(json, "Node", member);
                json.WriteString("ProtocolVersion", "unknown");        // Consul's word for a server without a version of its Raft protocol
                WriteNumber(json, "LastIndex", Array.Find(health, known => known.Member.Id == member.Id)?.CommitIndex);
                json.WriteEndObject();
            }

            json.WriteEndArray();
            json.WriteEndObject();
        });
    }

    /// <summary>As in Consul, the status is 429 unless all members are healthy.</summary>
    private async Task<ConsulAnswer> HealthAsync(ConsulRequest request)
    {
        _ = await store.FindStateAsync(request).ConfigureAwait(false);         // authenticates the caller
        var members = await checkMembers().ConfigureAwait(false);
        var voters = Array.FindAll(members, static health => !health.Member.IsLearner);
        var spareVoters = voters.Count(static health => health.IsHealthy) - ((voters.Length / 2) + 1);
        var isHealthy = store.Leader is not null && Array.TrueForAll(members, static health => health.IsHealthy);
        return ConsulAnswer.Json(Write, isHealthy ? StatusCodes.Status200OK : StatusCodes.Status429TooManyRequests);

        void Write(Utf8JsonWriter json)
        {
            json.WriteStartObject();
            json.WriteBoolean("Healthy", isHealthy);
            json.WriteNumber("FailureTolerance", Math.Max(0, spareVoters));
            json.WriteStartArray("Servers");
            foreach (var health in members)
            {
                WriteHealth(json, health);
            }

            json.WriteEndArray();
            json.WriteEndObject();
        }
    }

    private void WriteHealth(Utf8JsonWriter json, MemberHealth health)
    {
        json.WriteStartObject();
        WriteMember(json, "Name", health.Member);
        json.WriteString("SerfStatus", health.IsReachable ? "alive" : "failed");
        json.WriteString("Version", store.Settings.Version);
        json.WriteBoolean("Healthy", health.IsHealthy);
        if (health.DataAge is { } age)
        {
            json.WriteString("LastContact", GoDuration.Format(age));
        }

        WriteNumber(json, "LastTerm", health.Term);
        WriteNumber(json, "LastIndex", health.CommitIndex);
        json.WriteEndObject();
    }

    private void WriteMember(Utf8JsonWriter json, string nameField, ClusterMember member)
    {
        json.WriteString("ID", MemberNode.IdOf(member.Id));
        json.WriteString(nameField, member.Name);
        json.WriteString("Address", AgentEndpoints.AddressOf(member));
        json.WriteBoolean("Leader", member.Id == store.Leader?.Id);
        json.WriteBoolean("Voter", !member.IsLearner);
    }

    private static void WriteNumber(Utf8JsonWriter json, string name, ulong? number)
    {
        if (number is { } known)
        {
            json.WriteNumber(name, known);
        }
    }
}
