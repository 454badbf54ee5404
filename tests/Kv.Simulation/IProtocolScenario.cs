namespace Kv.Simulation;

/// <summary>A scenario that serves a further protocol on the members.</summary>
internal interface IProtocolScenario
{
    /// <summary>The members' settings for the protocol.</summary>
    string Hocon { get; }
}
