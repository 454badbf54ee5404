using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;

namespace Kv.Actors.Settings;

/// <summary>Tells the build that runs on the .NET runtime from the native program, which has only the code that it was compiled with.</summary>
internal static class RuntimeBuild
{
    /// <summary>Whether DLL files can be loaded. The compiler of the native program takes it for false, and leaves out what it guards.</summary>
    [FeatureSwitchDefinition("Kv.LoadsCode")]
    [FeatureGuard(typeof(RequiresUnreferencedCodeAttribute))]
    [FeatureGuard(typeof(RequiresDynamicCodeAttribute))]
#pragma warning disable IL4000 // the analyzer cannot know that the native program's publish profile sets the switch
    public static bool LoadsCode => AppContext.TryGetSwitch("Kv.LoadsCode", out var loads) ? loads : RuntimeFeature.IsDynamicCodeSupported;
#pragma warning restore IL4000

    /// <summary>The refusal of a setting that the native program cannot follow.</summary>
    /// <param name="setting">Its key.</param>
    /// <param name="asked">What it asks for.</param>
    public static InvalidDataException Refuse(string setting, string asked) => new(
        $"A setting cannot be used: {setting} asks for {asked}, which the native program does not support: use the build for the .NET runtime (`dotnet publish -c Release Kv.Gateway`)");
}
