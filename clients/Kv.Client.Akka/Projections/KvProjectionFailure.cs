namespace Kv.Client.Akka;

/// <summary>An event that a projection cannot read or handle.</summary>
/// <param name="PersistenceId">The actor that stored it.</param>
/// <param name="SequenceNr">Its number.</param>
/// <param name="IsUnreadable">Whether its deserialization or its adapter has failed. Otherwise the handler has.</param>
/// <param name="Exception">The cause.</param>
/// <example><code>
/// var options = new KvProjectionOptions
/// {
///     Name = "sales",
///     ShouldSkip = (KvProjectionFailure failure) => failure is { PersistenceId: "cart-17", SequenceNr: 4 }
///         || (failure.IsUnreadable &amp;&amp; failure.Exception.Message.Contains("CartViewed")),
/// };
/// </code></example>
public sealed record KvProjectionFailure(string PersistenceId, long SequenceNr, bool IsUnreadable, Exception Exception);
