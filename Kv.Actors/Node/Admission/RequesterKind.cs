namespace Kv.Actors.Admission;

/// <summary>Decides which rules apply to a request. <see cref="AdmissionRules.Applies"/> has the table.</summary>
internal enum RequesterKind
{
    /// <summary>A client of etcd's API or of the web UI.</summary>
    Client,

    /// <summary>A client of another protocol. Its adapter has checked the permissions and built the request.</summary>
    AdapterClient,

    /// <summary>A client that reports the result of a health check, or removes the check.</summary>
    HealthCheck,

    /// <summary>An extension, or the application that hosts the member.</summary>
    Extension,

    /// <summary>The member's own work.</summary>
    Member,
}
